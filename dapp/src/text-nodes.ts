// A browser's translation replaces the page's text nodes by elements of its own. Preact would go on updating the nodes
// that it created, which are no longer on the page, so a button could say "Stake 1 ETH" and stake 1.5. Therefore no text
// node is ever updated or removed alone: each text gets an element whose key is that text. A changed text is then a new
// element, which the browser translates again.
import { type ComponentChild, createElement, Fragment, options, type VNode } from 'preact'

/** Elements that cannot contain a `span`. Browsers translate them in place, or not at all. */
const TEXT_ONLY = new Set(['option', 'textarea', 'text', 'title'])

/** A number with its unit, which must stay on one line. */
const FIGURE = /(−?\b\d[\d,.]* (?:%|(?:w?b)?ETH\b|CDT\b))/

const isText = (child: ComponentChild): boolean => ['string', 'number', 'bigint'].includes(typeof child)
const isHole = (child: ComponentChild): boolean => child === undefined || child === null || typeof child === 'boolean'

function createText(text: string, position: number): ComponentChild {
  // A `span` of spaces would be one more item in a flex container.
  if (text.trim() === '') return text || null

  // `split` puts the figures at the odd indices.
  const parts = text
    .split(FIGURE)
    .map((part, index) => (index % 2 === 0 ? part || null : createFixedSpan({ class: 'figure' }, [part])))
  return createFixedSpan({ key: `${position}:${text}` }, parts)
}

/** Creates a `span` that the hook leaves alone, because it gets its children only afterwards. */
function createFixedSpan(props: object, children: readonly ComponentChild[]): VNode {
  const span = createElement('span', props) as VNode
  span.props.children = children
  return span
}

/** Joins each run of texts, so that it is translated as one sentence. All other children keep their positions. */
function wrapTexts(children: readonly ComponentChild[]): ComponentChild[] {
  const wrapped = children.map((child) => (isText(child) ? null : child))

  for (let start = 0; start < children.length; ) {
    let end = start
    while (end < children.length && (isText(children[end]) || isHole(children[end]))) end++
    const run = children.slice(start, end)
    const first = start + run.findIndex(isText)
    if (first >= start) wrapped[first] = createText(run.filter(isText).join(''), first)
    start = end + 1
  }

  return wrapped
}

/** Applies the rule above to all that is rendered from now on. */
export function protectTextNodes(): void {
  const previous = options.vnode

  options.vnode = (vnode) => {
    const { type, props } = vnode

    if (type === Fragment || (typeof type === 'string' && !TEXT_ONLY.has(type))) {
      const children = Array.isArray(props.children) ? props.children : [props.children]
      if (children.some(isText)) props.children = wrapTexts(children)
    }

    previous?.(vnode)
  }
}
