import { useSignal } from '@preact/signals'
import { useId } from 'preact/hooks'

type Props = {
  readonly label: string
  readonly placeholder: string
  /** Returns the URL fragment for the typed text. Undefined if the text is invalid. */
  readonly toUrlFragment: (typed: string) => string | undefined
  readonly invalidMessage: string
}

/** A field that leads to the screen of a pool or an account. */
export function LookUp({ label, placeholder, toUrlFragment, invalidMessage }: Props) {
  const id = useId()
  const text = useSignal('')
  const isInvalid = useSignal(false)

  const submit = (event: Event) => {
    event.preventDefault()

    const hash = toUrlFragment(text.value.trim())
    isInvalid.value = hash === undefined
    if (hash !== undefined) location.hash = hash
  }

  return (
    <form class="amount look-up" onSubmit={submit}>
      <label for={id}>{label}</label>
      <div class="field">
        <input
          id={id}
          autocomplete="off"
          spellcheck={false}
          placeholder={placeholder}
          value={text}
          onInput={({ currentTarget }) => {
            text.value = currentTarget.value
          }}
        />
        <button type="submit">Show</button>
      </div>
      <p class="error" role="status">
        {isInvalid.value ? invalidMessage : ''}
      </p>
    </form>
  )
}
