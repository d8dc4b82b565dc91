import { globSync, readFileSync } from 'node:fs'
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

/** Renders a link of a guide. A target that is not built with the page becomes its path in the repository. */
function renderLink(url: string, label: string): string {
  if (/^(#|https:\/\/)/.test(url)) return `<a href="${escapeHtml(url)}" rel="noreferrer">${label}</a>`
  const [file = '', anchor] = url.split('#')
  const guide = GUIDE_NAMES.find((name) => file === `${name}.md`)
  if (guide !== undefined) {
    return `<a href="${guide}.html${anchor === undefined ? '' : `#${escapeHtml(anchor)}`}">${label}</a>`
  }
  const path = escapeHtml(url.includes(':') ? url : posix.join('docs', file))
  return label.includes(path) ? label : `${label} (<code>${path}</code>)`
}

/** Renders all Solidity files. The anchor of each is its base name, such as `#StakingPool`. */
function renderContracts(): string {
  const paths = globSync('contracts/**/*.sol', { cwd: ROOT }).sort()
  const toAnchor = (path: string): string => posix.basename(path, '.sol')
  return [
    '<h1>Source code of the contracts</h1>',
    '<p>This page was built from these files. <a href="../#contracts">Check that the deployment matches them.</a></p>',
    `<ul class="files">${paths.map((path) => `<li><a href="#${toAnchor(path)}">${path}</a></li>`).join('')}</ul>`,
    ...paths.map((path) => `<h2 id="${toAnchor(path)}">${path}</h2><pre>${escapeHtml(readSource(path))}</pre>`),
  ].join('\n')
}

function renderDocument(title: string, content: string, { stylesheet, icon }: Assets): string {
  const links = GUIDE_NAMES.map((name) => `<a href="${name}.html">${GUIDES[name]}</a>`).join('')
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="content-security-policy" content="${POLICY}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title} · Open Pools</title>
<link rel="icon" href="../${icon}" type="image/svg+xml">
<link rel="stylesheet" href="../${stylesheet}">
</head>
<body>
<header class="top">
<a class="brand" href="../">Open Pools</a>
<nav aria-label="Documentation">${links}<a href="source.html">Source code</a></nav>
</header>
<main class="document">${content}</main>
</body>
</html>
`
}

/** Builds the guides and the contracts' source as static HTML files, which the page links to. */
export function buildDocuments(assets: Assets): readonly PageFile[] {
  const files: PageFile[] = []
  for (const name of GUIDE_NAMES) {
    const html = renderMarkdown(readSource(`docs/${name}.md`), renderLink)
    files.push({ name: getDocumentPath(name), content: renderDocument(GUIDES[name], html, assets) })
  }
  files.push({ name: getDocumentPath('source'), content: renderDocument('Source code', renderContracts(), assets) })
  return files
}
