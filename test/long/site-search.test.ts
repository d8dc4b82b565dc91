// Builds the website, and searches it in a browser for every code that a user can meet in a log or a status.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { after, before, describe, it } from 'node:test'
import type { Browser, Page } from 'playwright-core'
import { MISSED_DUTY_REASONS } from '#client/operator/missed-duties.ts'
import { FINDINGS } from '#operator/app/health/findings.ts'
import { until } from '#test/support/adapters/wait.ts'
import { CHROMIUM, newPage, openBrowser } from '#test/support/browser/browser.ts'
import { serveDirectory } from '#test/support/browser/web-host.ts'

const LAPTOP = { width: 1366, height: 768 }

/** Another test checks that this page has every error code of the sources. */
const errorCodes = [...readFileSync('docs/reference/errors.md', 'utf8').matchAll(/^## `(\w+)`$/gm)]
const CODES_BY_PAGE = {
  findings: Object.keys(FINDINGS),
  'missed-duties': Object.keys(MISSED_DUTY_REASONS),
  errors: [...new Set(errorCodes.map(([, code = '']) => code))],
}

describe('the website', { skip: CHROMIUM === undefined && 'install the package "chromium"' }, () => {
  let host: Awaited<ReturnType<typeof serveDirectory>>
  let browser: Browser
  let page: Page

  before(async () => {
    execFileSync(process.execPath, ['tools/site.ts', '--build-only'], { stdio: ['ignore', 'ignore', 'inherit'] })
    host = await serveDirectory('cache/site')
    browser = await openBrowser()
    page = await newPage(browser, { viewport: LAPTOP })
    await page.goto(host.url)
    // The button works only once the page's scripts have run.
    await until('the search panel', async () => {
      await page.keyboard.press('Control+k')
      return page.getByLabel('SearchPanelInput').isVisible()
    })
  })
  after(async () => {
    await browser?.close()
    host?.close()
  })

  /** Returns the links of the results, in their order. */
  async function search(query: string): Promise<readonly string[]> {
    const links = page.locator('.rp-suggest-item__link')
    await page.getByLabel('SearchPanelInput').fill('')
    await links.first().waitFor({ state: 'detached' })

    await page.getByLabel('SearchPanelInput').fill(query)
    await page.locator('.rp-suggest-item__link, .rp-no-search-result').first().waitFor()
    return Promise.all((await links.all()).map(async (link) => (await link.getAttribute('href')) ?? ''))
  }

  for (const [name, codes] of Object.entries(CODES_BY_PAGE)) {
    it(`finds each code of ${name}.md under its own heading`, async () => {
      assert.ok(codes.length > 0, 'there are no codes to search for')

      const notFound: string[] = []
      for (const code of codes) {
        const section = new RegExp(`/reference/${name}(\\.html)?#${code.toLowerCase()}$`)
        if (!(await search(code)).some((link) => section.test(link))) notFound.push(code)
      }

      assert.deepEqual(notFound, [])
    })
  }

  it('lists guides before the reference', async () => {
    const links = await search('withdrawal')

    const lastGuide = links.findLastIndex((link) => /\/docs\/\w+(\.html)?#/.test(link))
    const firstReference = links.findIndex((link) => link.includes('/reference/'))
    assert.ok(lastGuide >= 0 && lastGuide < firstReference, links.join('\n'))
  })
})
