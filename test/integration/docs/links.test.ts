import assert from 'node:assert/strict'
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, it } from 'node:test'
import project from '../../../package.json' with { type: 'json' }
import sources from './support/sources.json' with { type: 'json' }

const SOURCE_DIRECTORIES = 'bench,cli,contracts,dapp,deploy,devnet,lib,operator,scripts,sdk,test,tools'
const PAGES = globSync(['*.md', '{docs/**,devnet/**,sdk,sdk/examples}/*.md']).sort()

/** Returns the first group of each match in a file. */
function findAll(path: string, pattern: RegExp): readonly string[] {
  return [...readFileSync(path, 'utf8').matchAll(pattern)].map(([, group = '']) => group)
}

/** Returns the anchors of a page's headings, as GitHub makes them. */
function listAnchors(page: string): readonly string[] {
  return findAll(page, /^#+ (.*)$/gm).map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, '')
      .replaceAll(' ', '-'),
  )
}

function isBroken(page: string, link: string): boolean {
  const [path = '', anchor] = link.split('#')
  const target = path === '' ? page : join(dirname(page), path)
  return !existsSync(target) || (anchor !== undefined && !listAnchors(target).includes(anchor))
}

for (const page of PAGES) {
  describe(page, () => {
    it('links to files and headings that exist', () => {
      const broken = findAll(page, /\]\((?!https?:)([^)\s]+)\)/g).filter((link) => isBroken(page, link))
      assert.deepEqual(broken, [])
    })

    it('names npm scripts that exist', () => {
      const missing = findAll(page, /\bnpm run ([\w:-]*\w)/g).filter((name) => !(name in project.scripts))
      assert.deepEqual(missing, [])
    })

    // A test cannot reach other sites. Open a new link yourself, and then add it to sources.json.
    // On GitHub, link to a commit: a file on a branch can change or disappear.
    it('links only to external pages that are listed in sources.json', () => {
      const unlisted = findAll(page, /\]\((https?:[^)\s]+)\)/g).filter((link) => !sources.links.includes(link))
      assert.deepEqual(unlisted, [])
    })
  })
}

describe('comments and messages in the code', () => {
  it('name documents that exist', () => {
    const files = globSync(`{${SOURCE_DIRECTORIES}}/**/*.{ts,tsx,sol,pml,yaml}`, { exclude: ['**/node_modules/**'] })
    const missing = files.flatMap((file) =>
      findAll(file, /\b(docs\/[\w/-]+\.md)/g)
        .filter((document) => !existsSync(document))
        .map((document) => `${file}: ${document}`),
    )
    assert.deepEqual(missing, [])
  })
})
