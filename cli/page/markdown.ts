import { Marked } from 'marked'
import { gfmHeadingId } from 'marked-gfm-heading-id'

/** Returns the HTML of a link. `label` is HTML already. */
export type RenderLink = (url: string, label: string) => string

export const escapeHtml = (text: string): string => text.replace(/[&<>"]/g, (char) => `&#${char.charCodeAt(0)};`)

/**
 * Converts Markdown to HTML. Headings get GitHub's anchors, so that the same links work in both places. Raw HTML, images
 * and Mermaid diagrams are left out.
 */
export function renderMarkdown(markdown: string, renderLink: RenderLink): string {
  // A renderer that returns false leaves the token to marked.
  const marked = new Marked(gfmHeadingId(), {
    renderer: {
      html: () => '',
      // After an inline tag such as <code>, marked takes the text for HTML too.
      text: (token) => (token.type === 'text' && token.escaped ? escapeHtml(token.text) : false),
      image: () => '',
      code: ({ lang }) => (lang === 'mermaid' ? '' : false),
      // Screen readers stumble over an empty header.
      tablecell: ({ text }) => (text === '' ? '<td></td>' : false),
      link({ href, tokens }) {
        return renderLink(href, this.parser.parseInline(tokens))
      },
    },
  })
  return marked.parse(markdown, { async: false })
}
