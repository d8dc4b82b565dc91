import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { ElementHandle, FrameLocator, Page, Request } from 'playwright-core'
import { END_DATE_NOTICE } from '#client/messages/notices.ts'
import { until } from '../adapters/wait.ts'

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
/** The most tab stops of a screen. */
const MAX_TAB_STOPS = 60
/** Marks every element that a mouse can use. A group of radio buttons has only one tab stop. */
const MARK_USABLE = `(() => {
  const usable = [...document.querySelectorAll('a[href], button:enabled, input:enabled, textarea, summary')]
  for (const element of usable) {
    if (element.checkVisibility() && !(element.type === 'radio' && !element.checked)) element.dataset.usable = element.labels?.[0]?.textContent ?? element.textContent
  }
})()`
/** Unmarks the focused element, and returns the names of those that are still marked. */
const LIST_UNREACHED = `(() => {
  delete document.activeElement.dataset.usable
  return [...document.querySelectorAll('[data-usable]')].map((element) => element.dataset.usable)
})()`

/** Returns the text of each element that overflows its card. */
const FIND_OVERFLOWS = `[...document.querySelectorAll('.card *')]
  .filter((element) => element.checkVisibility() && element.getBoundingClientRect().right > element.closest('.card').getBoundingClientRect().right)
  .map((element) => element.textContent)`

/** Returns each figure, with its unit, that is spread over two lines. */
const FIND_BROKEN_FIGURES = `(() => {
  const broken = []
  const walker = document.createTreeWalker(document.querySelector('#page') ?? document.head, NodeFilter.SHOW_TEXT)
  while (walker.nextNode()) {
    const node = walker.currentNode
    if (node.parentElement.closest('code, .address')) continue
    for (const { 0: figure, index } of node.data.matchAll(/\\b\\d[\\d,.]*\\b(\\s(%|\\w*ETH|CDT))?/g)) {
      const range = new Range()
      range.setStart(node, index)
      range.setEnd(node, index + figure.length)
      if (new Set([...range.getClientRects()].map(({ top }) => top)).size > 1) broken.push(figure)
    }
  }
  return broken
})()`

/** Colors change only the contrast, and a wide window shows all that a narrow one does. */
const VARIANTS = [
  { colorScheme: 'light', width: 360, rules: {} },
  { colorScheme: 'light', width: 1280, rules: {} },
  { colorScheme: 'dark', width: 1280, rules: { runOnly: ['color-contrast', 'link-in-text-block'] } },
] as const

/** Opens a screen. Only the first of a series loads the page. */
async function open(page: Page, url: string, isFirst: boolean): Promise<void> {
  if (isFirst) await page.goto('about:blank')
  else await page.evaluate("document.querySelector('h1').dataset.old = ''")
  await page.goto(url)
  await page.locator('h1:not([data-old])').waitFor()
  await page
    .getByText(/^Reading the .* …$/)
    .first()
    .waitFor({ state: 'detached' })
}

/**
 * Fast-forwards the page's clock until a condition holds. The page needs `clock.install()` before it opens. The clock
 * is not advanced while a request is open, or a slow response would time out.
 */
export async function fastForwardUntil(
  page: Page,
  what: string,
  condition: () => boolean | Promise<boolean>,
): Promise<void> {
  const open = new Set<Request>()
  const begin = (request: Request) => void open.add(request)
  const end = (request: Request) => void open.delete(request)
  page.on('request', begin).on('requestfinished', end).on('requestfailed', end)
  await until(what, async () => {
    if (await condition()) return true
    if (open.size === 0) await page.clock.fastForward(2_000)
    return false
  }).finally(() => page.off('request', begin).off('requestfinished', end).off('requestfailed', end))
}

/** Fast-forwards the page's clock until a text is visible. */
export async function waitForTextFast(
  page: Page,
  text: string | RegExp,
  within: FrameLocator | Page = page,
): Promise<void> {
  const match = within.getByText(text).first()
  await fastForwardUntil(page, String(text), () => match.isVisible()).catch(async (error: Error) =>
    assert.fail(`${error.message}; the page says "${await within.locator('#page').textContent()}"`),
  )
}

/** Checks that whatever a mouse can use is reached by Tab too. */
export async function assertKeyboard(page: Page, url: string, screens: readonly string[]): Promise<void> {
  for (const screen of screens) {
    await open(page, `${url}#${screen}`, screen === screens[0])
    // After the first screen, Tab would go on from where it was.
    if (screen !== screens[0]) await page.locator('a').first().focus()
    await page.evaluate(MARK_USABLE)

    let unreached = await page.evaluate<string[]>(LIST_UNREACHED)

    for (let stop = 0; stop < MAX_TAB_STOPS && unreached.length > 0; ++stop) {
      await page.keyboard.press('Tab')
      unreached = await page.evaluate<string[]>(LIST_UNREACHED)
    }

    assert.deepEqual(unreached, [], `${screen}: never reached by Tab`)
  }
}

/**
 * axe skips the contrast of text on a gradient. This replaces the page's gradient by its strongest color, on which the
 * contrast is lowest.
 */
const FLATTEN_GRADIENT = `for (const root of document.querySelectorAll('#page')) {
  root.style.background = ''
  if (getComputedStyle(root).backgroundImage !== 'none') root.style.background = 'var(--glow)'
}`

/** Checks that what a page shows now fits its window and breaks no rule of axe: light and dark, narrow and wide. */
export async function assertPageReadable(page: Page, name: string): Promise<void> {
  if (!(await page.evaluate("'axe' in window"))) await page.evaluate(AXE)
  await page.evaluate(FLATTEN_GRADIENT)

  for (const { colorScheme, width, rules } of VARIANTS) {
    const variant = `${name}, ${colorScheme}, ${width} pixels wide`
    await page.emulateMedia({ colorScheme })
    await page.setViewportSize({ width, height: 740 })

    const fits = await page.evaluate<boolean>('document.documentElement.scrollWidth <= innerWidth')
    assert.ok(fits, `${variant}: wider than its window`)
    assert.deepEqual(await page.evaluate(FIND_OVERFLOWS), [], `${variant}: wider than its card`)
    assert.deepEqual(await page.evaluate(FIND_BROKEN_FIGURES), [], `${variant}: figures on two lines`)

    const options = JSON.stringify({ ...rules, resultTypes: ['violations'] })
    const violations = await page.evaluate<string[]>(
      `axe.run(${options}).then((r) => r.violations.map((v) => v.id + " " + v.nodes[0].html))`,
    )
    assert.deepEqual(violations, [], variant)
  }
}

/** Checks that the card around a button has the end date once, unfolded and above the button, on a laptop and a phone. */
export async function assertEndDateAbove(page: Page, button: ElementHandle): Promise<void> {
  const viewport = page.viewportSize() ?? assert.fail('no viewport')

  for (const width of [1_366, 360]) {
    await page.setViewportSize({ width, height: 740 })

    // Everything is measured at once, because other parts of the page may still be loading.
    const copies = await button.evaluate(
      (element, text) =>
        [...(element.closest('.card')?.querySelectorAll('*') ?? [])]
          .filter((part) => part.textContent.includes(text))
          .filter((part) => ![...part.children].some((child) => child.textContent.includes(text)))
          .map((copy) => ({
            isVisible: copy.checkVisibility(),
            isAbove: copy.getBoundingClientRect().bottom <= element.getBoundingClientRect().top,
          })),
      END_DATE_NOTICE[1],
    )
    assert.deepEqual(copies, [{ isVisible: true, isAbove: true }], `the end date, ${width} pixels wide`)
  }

  await page.setViewportSize(viewport)
}

/** Opens each screen, and checks it with `assertPageReadable`. */
export async function assertReadable(page: Page, url: string, screens: readonly string[]): Promise<void> {
  for (const screen of screens) {
    await open(page, `${url}#${screen}`, screen === screens[0])
    await assertPageReadable(page, screen)
  }
}

/**
 * Makes all text half as large again, as a phone's setting does, and returns the text that then leaves the screen.
 * A table may scroll in its card.
 */
const FIND_LARGE_TEXT_OVERFLOWS = `(() => {
  const elements = [...document.querySelectorAll('#page *:not(svg *)')]
  const sizes = elements.map((element) => parseFloat(getComputedStyle(element).fontSize))
  elements.forEach((element, index) => { element.style.fontSize = sizes[index] * 1.5 + 'px' })

  const lost = []
  const walker = document.createTreeWalker(document.querySelector('#page'), NodeFilter.SHOW_TEXT)
  while (walker.nextNode()) {
    const { parentElement, data } = walker.currentNode
    if (!parentElement.checkVisibility() || parentElement.closest('.hash')) continue
    const range = new Range()
    range.selectNode(walker.currentNode)
    const { left, right } = range.getBoundingClientRect()
    const card = parentElement.closest('table')?.closest('.card')
    if (card && getComputedStyle(card).overflowX === 'auto') continue
    if (left < 0 || right > document.body.clientWidth + 1) lost.push(data)
  }
  return lost
})()`

/** Checks that a page's text stays on the screen if it is enlarged. It stays enlarged until the page is loaded again. */
export async function assertFitsLargeText(page: Page): Promise<void> {
  assert.deepEqual(await page.evaluate(FIND_LARGE_TEXT_OVERFLOWS), [], 'large text off the screen')
}
