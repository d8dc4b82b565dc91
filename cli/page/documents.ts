import { existsSync, globSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { PageFile } from '#dapp/server/files.ts'
import { GUIDES, type GuideName, getDocumentPath } from '#dapp/src/documents.ts'
import { escapeHtml, renderMarkdown } from './markdown.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const GUIDE_NAMES = Object.keys(GUIDES) as GuideName[]
/** Stricter than the page's own policy: a document runs no script and makes no request. */
const POLICY = "default-src 'none'; style-src 'self'; img-src 'self'; base-uri 'none'; form-action 'none'"

/** The paths of the page's built stylesheet and icon, which the documents share. */
type Assets = { readonly stylesheet: string; readonly icon: string }

const readSource = (path: string): string => readFileSync(join(ROOT, path), 'utf8')
const toAnchor = (path: string): string => posix.basename(path, '.sol')

/** Returns where a Markdown file of the repository is served, relative to the page. */
const toPagePath = (source: string): string =>
  (source.startsWith('docs/') ? source : `docs/repository/${source}`).replace(/\.md$/, '.html')

/** Returns the relative URL of the page's root, as seen from one of its files. */
const getRootUrl = (path: string): string => '../'.repeat(path.split('/').length - 1)

/**
 * Renders a Markdown file, and lists the Markdown files that it links to. A link to a file that is neither a document
 * nor a contract becomes that file's path in the repository.
 */
function renderGuide(source: string): { readonly html: string; readonly linked: readonly string[] } {
  const root = getRootUrl(toPagePath(source))
  const linked: string[] = []

  const html = renderMarkdown(readSource(source), (url, label) => {
    const linkTo = (href: string) => `<a href="${escapeHtml(href)}" rel="noreferrer">${label}</a>`
    const mention = (path: string) => (label.includes(path) ? label : `${label} (<code>${escapeHtml(path)}</code>)`)
    if (/^(#|https:\/\/)/.test(url)) return linkTo(url)
    if (url.includes(':')) return mention(url)

    const [file = '', anchor = ''] = url.split(/(?=#)/)
    const target = posix.join(posix.dirname(source), file)
    if (/^contracts\/.*\.sol$/.test(target)) return linkTo(`${root}${getDocumentPath('source')}#${toAnchor(target)}`)

    const document = target.endsWith('.md') ? target : posix.join(target, 'README.md')
    if (!existsSync(join(ROOT, document))) return mention(target)
    linked.push(document)
    return linkTo(root + toPagePath(document) + anchor)
  })

  return { html, linked }
}

/** Renders all Solidity files. The anchor of each is its base name, such as `#StakingPool`. */
function renderContracts(): string {
  const paths = globSync('contracts/**/*.sol', { cwd: ROOT }).sort()
  return [
    '<h1>Source code of the contracts</h1>',
    '<p>This page was built from these files. <a href="../#contracts">Check that the deployment matches them.</a></p>',
    `<ul class="files">${paths.map((path) => `<li><a href="#${toAnchor(path)}">${path}</a></li>`).join('')}</ul>`,
    ...paths.map((path) => `<h2 id="${toAnchor(path)}">${path}</h2><pre>${escapeHtml(readSource(path))}</pre>`),
  ].join('\n')
}

function renderDocument(name: string, body: string, { stylesheet, icon }: Assets): PageFile {
  const root = getRootUrl(name)
  const title = /<h1.*?<\/h1>/.exec(body)?.[0].replace(/<.*?>/g, '') ?? 'Documentation'
  const links = GUIDE_NAMES.map((guide) => `<a href="${root}${getDocumentPath(guide)}">${GUIDES[guide]}</a>`).join('')

  const content = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="content-security-policy" content="${POLICY}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title} · Open Pools</title>
<link rel="icon" href="${root}${icon}" type="image/svg+xml">
<link rel="stylesheet" href="${root}${stylesheet}">
</head>
<body>
<header class="top">
<a class="brand" href="${root}">Open Pools</a>
<nav aria-label="Documentation">${links}<a href="${root}${getDocumentPath('source')}">Source code</a></nav>
</header>
<main class="document">${body}</main>
</body>
</html>
`
  return { name, content }
}

/** Builds static HTML files of the guides, of all documents that their links reach, and of the contracts' source. */
export function buildDocuments(assets: Assets): readonly PageFile[] {
  const files = [renderDocument(getDocumentPath('source'), renderContracts(), assets)]

  // The loop also visits the documents that it adds.
  const sources = new Set(GUIDE_NAMES.map((name) => `docs/${name}.md`))

  for (const source of sources) {
    const { html, linked } = renderGuide(source)
    files.push(renderDocument(toPagePath(source), html, assets))
    for (const document of linked) sources.add(document)
  }

  return files
}
