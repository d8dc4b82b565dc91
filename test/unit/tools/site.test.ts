import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { rewriteLinks } from '#tools/docs/site.ts'

const rewrite = (markdown: string, sourceUrl?: string) => rewriteLinks('docs/gas.md', markdown, sourceUrl)

describe('a link on the website', () => {
  it('leads to the start page of a folder instead of its README', () => {
    assert.equal(rewrite('[a](../README.md#try-it) [b](../sdk)'), '[a](/index.md#try-it) [b](/sdk/index.md)')
  })

  it('leads to a source file if the repository has a URL', () => {
    assert.equal(rewrite('[a](../LICENSE)', 'https://example.org/main'), '[a](https://example.org/main/LICENSE)')
  })

  it('shows the path of a source file if the repository has no URL', () => {
    assert.equal(rewrite('[a](../LICENSE)'), 'a (`LICENSE`)')
  })

  it('fails the build if its file does not exist', () => {
    assert.throws(() => rewrite('[a](../gone.ts)'), /links to \.\.\/gone\.ts, which does not exist/)
  })

  it('stays as it is if it leads to another site or to a heading of the same page', () => {
    const links = '[a](https://example.org/a.md) [b](#b)'
    assert.equal(rewrite(links), links)
  })
})
