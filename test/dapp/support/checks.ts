import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Page } from 'playwright-core'

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
/** The most tab stops of a screen. */
const STOPS = 40
/** Marks all that a mouse can use. A group of radio buttons has one tab stop. */
const MARK_USABLE = `(() => {
  const usable = [...document.querySelectorAll('a[href], button:enabled, input:enabled, textarea, summary')]
  for (const one of usable) {
    if (one.checkVisibility() && !(one.type === 'radio' && !one.checked)) one.dataset.usable = one.labels?.[0]?.textContent ?? one.textContent
  }
})()`
/** Unmarks what has the focus, and returns what is still marked. */
const LEFT = `(() => {
  delete document.activeElement.dataset.usable
  return [...document.querySelectorAll('[data-usable]')].map((one) => one.dataset.usable)
})()`

/** Returns the text of all that reaches beyond its card. */
const BROKEN_OUT = `[...document.querySelectorAll('.card *')]
  .filter((one) => one.checkVisibility() && one.getBoundingClientRect().right > one.closest('.card').getBoundingClientRect().right)
  .map((one) => one.textContent)`

const LOOKS = (['light', 'dark'] as const).flatMap((colorScheme) => [360, 1280].map((width) => ({ colorScheme, width })))

async function open(page: Page, url: string): Promise<void> {
  await page.goto('about:blank')
  await page.goto(url)
  await page.locator('h1').waitFor()
  await page
    .getByText(/^Reading the .* …$/)
    .first()
    .waitFor({ state: 'detached' })
}

/** Checks that whatever a mouse can use is reached by Tab too. */
export async function assertKeyboard(page: Page, url: string, screens: readonly string[]): Promise<void> {
  for (const screen of screens) {
    await open(page, `${url}#${screen}`)
    await page.evaluate(MARK_USABLE)
    let left = await page.evaluate<string[]>(LEFT)
    for (let stop = 0; stop < STOPS && left.length > 0; ++stop) {
      await page.keyboard.press('Tab')
      left = await page.evaluate<string[]>(LEFT)
    }
    assert.deepEqual(left, [], `${screen}: never reached by Tab`)
  }
}

/**
 * Checks that screens fit into their window, and that no rule of accessibility is broken: light and
 * dark, narrow and wide.
 */
export async function assertReadable(page: Page, url: string, screens: readonly string[]): Promise<void> {
  for (const screen of screens) {
    await open(page, `${url}#${screen}`)
    await page.evaluate(AXE)
    for (const { colorScheme, width } of LOOKS) {
      const look = `${screen}, ${colorScheme}, ${width} pixels wide`
      await page.emulateMedia({ colorScheme })
      await page.setViewportSize({ width, height: 740 })
      const fits = await page.evaluate<boolean>('document.documentElement.scrollWidth <= innerWidth')
      assert.ok(fits, `${look}: wider than its window`)
      assert.deepEqual(await page.evaluate(BROKEN_OUT), [], `${look}: wider than its card`)
      const found = await page.evaluate<string[]>('axe.run().then((r) => r.violations.map((v) => v.id + " " + v.nodes[0].html))')
      assert.deepEqual(found, [], look)
    }
  }
}
