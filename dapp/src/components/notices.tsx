import type { Notice } from '#client/messages/notices.ts'
import { Fact } from './fact.tsx'

/** Shows a list of headings, each with a sentence or two. */
export function Notices({ notices }: { readonly notices: readonly Notice[] }) {
  return (
    <dl class="notices">
      {notices.map(([name, text]) => (
        <Fact key={name} name={name}>
          {text}
        </Fact>
      ))}
    </dl>
  )
}
