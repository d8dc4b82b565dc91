import type { Signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'

type Props = { readonly isTicked: Signal<boolean>; readonly children: ComponentChildren }

/** A box that the user has to tick before a step that cannot be undone. */
export function Confirmation({ isTicked, children }: Props) {
  return (
    <label class="sure">
      <input
        type="checkbox"
        checked={isTicked.value}
        onChange={({ currentTarget }) => {
          isTicked.value = currentTarget.checked
        }}
      />
      {children}
    </label>
  )
}
