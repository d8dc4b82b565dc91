// Prepares our Markdown, which is written to be read in the repository, for the generator of the website.
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { posix } from 'node:path'

const DOCUMENTS = ['{README,CHANGELOG,CONTRIBUTING,SECURITY}.md', '{docs/**,devnet/chain,sdk,sdk/examples}/*.md']
/** Matches a link to a file, and captures its label, path and anchor. It does not match images. */
const FILE_LINK = /(?<!!)\[([^[\]]+)\]\((?!\w+:)([^)#\s]+)(#[^)\s]*)?\)/g

type SidebarItem = {
  readonly text: string
  readonly link?: string
  readonly collapsed?: boolean
  readonly items?: readonly SidebarItem[]
}

const read = (path: string): string => readFileSync(path, 'utf8')

/** A folder's README becomes its start page. */
const toPagePath = (document: string): string => document.replace(/\bREADME\.md$/, 'index.md')

/**
 * Adapts the links of a document to the website. A link to a source file leads to `sourceUrl`, or else becomes the
 * file's path as text. The generator checks the links between pages.
 * @throws Error if a link leads to a file that does not exist.
 */
export function rewriteLinks(document: string, markdown: string, sourceUrl?: string): string {
  // Without "./", the generator takes a picture's path for the name of a package.
  return markdown
    .replace(/!\[[^\]]*\]\((?!\w+:)/g, '$&./')
    .replace(FILE_LINK, (_, label: string, path: string, anchor = '') => {
      const target = posix.join(posix.dirname(document), path)
      if (!existsSync(target)) throw new Error(`${document} links to ${path}, which does not exist`)

      const page = target.endsWith('.md') ? target : posix.join(target, 'README.md')
      if (existsSync(page)) return `[${label}](/${toPagePath(page)}${anchor})`
      if (sourceUrl !== undefined) return `[${label}](${sourceUrl}/${target}${anchor})`
      return label.includes(target) ? label : `${label} (\`${target}\`)`
    })
}

/** Returns a document's entry in the sidebar. The README of a folder in docs/ has the folder's pages below it. */
function toSidebarItem(document: string): SidebarItem {
  const [, title = document] = /^# (.*)/m.exec(read(document)) ?? []
  const item = { text: title.replaceAll('`', ''), link: `/${toPagePath(document).replace(/(index)?\.md$/, '')}` }
  if (!/^docs\/.+\/README\.md$/.test(document)) return item

  const pages = globSync(`${posix.dirname(document)}/*.md`).filter((page) => page !== document)
  return { ...item, collapsed: true, items: pages.sort().map(toSidebarItem) }
}

/** Returns the sidebar, which follows the table of readers in docs/README.md. */
function createSidebar(): readonly SidebarItem[] {
  const index = read('docs/README.md')
  const listLinked = (text: string) =>
    [...text.matchAll(FILE_LINK)].map(([, , path = '']) => toSidebarItem(posix.join('docs', path)))
  const rows = [...index.matchAll(/^\| ([\w ]+) \| (\[.*)/gm)]

  return [
    ...['README.md', 'docs/README.md'].map(toSidebarItem),
    ...rows.map(([, readers, links = '']) => ({ text: `For ${readers}`, items: listLinked(links) })),
    { text: 'Reference', items: listLinked(index.slice(index.lastIndexOf('|'))) },
    ...['SECURITY.md', 'CHANGELOG.md'].map(toSidebarItem),
  ]
}

/** Lists the sections of the reference whose heading is a code, for the website's search (site/search-hooks.js). */
function listCodes() {
  return globSync('docs/reference/*.md').flatMap((document) => {
    const { text: title, link } = toSidebarItem(document)
    const headings = [...read(document).matchAll(/^#+ `([A-Z0-9_]+)`$/gm)]
    const codes = new Set(headings.map(([, code = '']) => code))
    return [...codes].map((code) => ({ code, title, link: `${link}#${code.toLowerCase()}` }))
  })
}

/**
 * Replaces `folder` with the generator's input: the documents and pictures in pages/, sidebar.json and codes.json.
 * @throws Like `rewriteLinks`.
 */
export function writeSiteInput(folder: string, sourceUrl?: string): void {
  rmSync(folder, { recursive: true, force: true })

  for (const document of globSync(DOCUMENTS)) {
    const page = posix.join(folder, 'pages', toPagePath(document))
    mkdirSync(posix.dirname(page), { recursive: true })
    writeFileSync(page, rewriteLinks(document, read(document), sourceUrl))
  }

  for (const picture of globSync('docs/**/*.{png,svg}')) cpSync(picture, posix.join(folder, 'pages', picture))
  cpSync('dapp/src/icon.svg', posix.join(folder, 'pages/public/icon.svg'))

  writeFileSync(posix.join(folder, 'sidebar.json'), JSON.stringify(createSidebar()))
  writeFileSync(posix.join(folder, 'codes.json'), JSON.stringify(listCodes()))
}
