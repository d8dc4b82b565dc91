import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { renderMarkdown } from '#cli/page/markdown.ts'

const render = (markdown: string) => renderMarkdown(markdown, (url, label) => `[${label}→${url}]`)

describe('renderMarkdown', () => {
  it('gives a heading the anchor that GitHub gives it', async () => {
    assert.equal(await render('## Run `init`, twice?'), '<h2 id="run-init-twice">Run <code>init</code>, twice?</h2>')
  })

  it('renders lists, tables and links', async () => {
    assert.equal(await render('1. **[a](b.md)**'), '<ol><li><p><strong>[a→b.md]</strong></p></li></ol>')
    assert.equal(await render('| a |\n| - |\n| b |'), '<table><tr><th>a</th></tr><tr><td>b</td></tr></table>')
  })

  it('escapes code, and leaves out raw HTML, images and Mermaid diagrams', async () => {
    assert.equal(await render('```sh\n<a>\n```'), '<pre><code>&#60;a&#62;</code></pre>')
    assert.equal(await render('<script>x</script>\n\n![a](a.png)\n\n```mermaid\ngraph\n```'), '<p></p>')
  })
})
