import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { buildDocuments } from '#cli/page/documents.ts'

describe('the documents of the staking page', () => {
  const files = buildDocuments({ stylesheet: 'style.css', icon: 'icon.svg' })
  const findAll = (pattern: RegExp) =>
    files.flatMap(({ name, content }) => [...content.matchAll(pattern)].map(([, match = '']) => ({ name, match })))

  it('turn no link to a document into text', () => {
    assert.deepEqual(findAll(/ \(<code>([^<]*\.md)<\/code>\)/g), [])
  })

  it('link only to files and headings that exist, also if the page is hosted in a folder', () => {
    const root = 'http://host/folder/'
    const anchors = findAll(/ id="([^"]*)"/g).map(({ name, match }) => `${name}#${match}`)
    const paths = ['', '#contracts', 'style.css', 'icon.svg', ...files.map(({ name }) => name), ...anchors]
    const urls = new Set(paths.map((path) => new URL(path, root).href))

    const links = findAll(/ href="(?!https:)([^"]*)"/g)
    const dead = links.filter(({ name, match }) => !urls.has(new URL(match, root + name).href))
    assert.deepEqual(dead, [])
  })
})
