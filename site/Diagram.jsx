import { useDark } from '@rspress/core/runtime'
import { useEffect, useRef } from 'react'

/** Mermaid needs a new element id for each drawing. */
let drawings = 0

/** Draws a Mermaid diagram in the reader's colour scheme. Mermaid is large, so only pages with a diagram load it. */
export default function Diagram({ source }) {
  const container = useRef(null)
  const isDark = useDark()

  useEffect(() => {
    let isCurrent = true

    async function draw() {
      const { default: mermaid } = await import('mermaid')
      mermaid.initialize({
        startOnLoad: false,
        securityLevel: 'strict',
        theme: isDark ? 'dark' : 'neutral',
        sequence: { wrap: true, width: 110 },
      })
      const { svg } = await mermaid.render(`diagram-${drawings++}`, source)
      if (isCurrent) container.current.innerHTML = svg
    }

    draw().catch((error) => {
      if (isCurrent) container.current.textContent = `This diagram could not be drawn: ${error.message}`
    })
    return () => {
      isCurrent = false
    }
  }, [source, isDark])

  return <div ref={container} className="diagram rp-not-doc" />
}
