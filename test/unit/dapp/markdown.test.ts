import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { renderMarkdown } from '#cli/page/markdown.ts'

const render = (markdown: string) => renderMarkdown(markdown, (url, label) => `[${label}→${url}]`).replaceAll('\n', '')

describe('renderMarkdown', () => {
  it('gives a heading the anchor that GitHub gives it, in every document', () => {
    const heading = '<h2 id="run-init-twice">Run <code>init</code>, twice?</h2>'
    assert.deepEqual(render('## Run `init`, twice?'), heading)
    assert.deepEqual(render('## Run `init`, twice?'), heading)
  })

  it('passes inline and reference links to the caller', () => {
    assert.equal(render('[**a**](b.md) [c]\n\n[c]: d.md'), '<p>[<strong>a</strong>→b.md] [c→d.md]</p>')
  })

  it('renders no empty table header', () => {
    assert.match(render('| | a |\n| - | - |\n| b | c |'), /<thead><tr><td><\/td><th>a<\/th><\/tr>/)
  })

  it('escapes code, and leaves out raw HTML, images and Mermaid diagrams', () => {
    assert.equal(render('```\n<a>\n```'), '<pre><code>&lt;a&gt;</code></pre>')
    assert.equal(render('<script>x</script>\n\n![a](a.png)\n\n```mermaid\ngraph\n```'), '<p></p>')
    assert.equal(render('a <code><img/src=x></code>'), '<p>a &#60;img/src=x&#62;</p>')
  })
})
