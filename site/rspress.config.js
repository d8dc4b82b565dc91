// `npm run site` writes the pages and the sidebar to cache/ in this folder, and then starts Rspress.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { defineConfig } from '@rspress/core'
import { visit } from 'unist-util-visit'

const resolve = (path) => join(import.meta.dirname, path)

/** A remark plugin that hands each Mermaid block to the component in Diagram.jsx. */
const remarkDiagrams = () => (tree) => {
  visit(tree, { type: 'code', lang: 'mermaid' }, ({ value }, index, parent) => {
    const attributes = [{ type: 'mdxJsxAttribute', name: 'source', value }]
    parent.children[index] = { type: 'mdxJsxFlowElement', name: 'Diagram', attributes, children: [] }
  })
}

export default defineConfig({
  title: 'Open Pools',
  description: 'Liquid staking for Ethereum on distributed validators',
  root: resolve('cache/pages'),
  outDir: resolve('../cache/site'),
  icon: import.meta.resolve('../dapp/src/icon.svg'),
  logo: '/icon.svg',
  logoText: 'Open Pools',
  search: { searchHooks: resolve('search-hooks.js') },
  globalStyles: resolve('style.css'),
  markdown: {
    link: { checkDeadLinks: true, checkAnchors: true },
    remarkPlugins: [remarkDiagrams],
    globalComponents: [resolve('Diagram.jsx')],
  },
  llms: false,
  // A sitemap needs the website's URL.
  sitemap: false,
  builderConfig: {
    // `npm run site` has emptied the folder.
    output: { cleanDistPath: false },
    // Links are checked while a page is compiled, so a cached page could keep a dead one.
    performance: { buildCache: false, printFileSize: false },
  },
  themeConfig: { sidebar: { '/': JSON.parse(readFileSync(resolve('cache/sidebar.json'), 'utf8')) } },
})
