import type { Notice, Style } from '../../../client/notices.ts'
import { eth, period } from '../format.ts'
import { Fact } from './fact.tsx'

export const STYLE: Style = { ether: (wei) => `${eth(wei, 6)} ETH`, period }

/** Shows names with a sentence or two each. */
export function Notices({ label, notices }: { readonly label: string; readonly notices: readonly Notice[] }) {
  return (
    <section aria-label={label}>
      <dl class="notices">
        {notices.map(([name, text]) => (
          <Fact key={name} name={name}>
            {text}
          </Fact>
        ))}
      </dl>
    </section>
  )
}
