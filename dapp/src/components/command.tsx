import { useSignal } from '@preact/signals'
import { useRef } from 'preact/hooks'

/** Shows a shell command with a button that copies it. */
export function Command({ text }: { readonly text: string }) {
  const code = useRef<HTMLElement>(null)
  const copiedText = useSignal<string | undefined>(undefined)

  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text)
      copiedText.value = text
    } catch {
      // The clipboard is unavailable over plain HTTP, and in some frames. Select the text for the user to copy.
      if (code.current !== null) getSelection()?.selectAllChildren(code.current)
    }
  }

  return (
    <div class="command">
      <pre translate={false}>
        <code ref={code}>{text}</code>
      </pre>
      <button type="button" aria-live="polite" onClick={() => void copy()}>
        {copiedText.value === text ? 'Copied' : 'Copy'}
      </button>
    </div>
  )
}
