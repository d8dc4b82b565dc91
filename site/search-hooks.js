import codes from './cache/codes.json' with { type: 'json' }

const isGuide = ({ link }) => !/\/(docs\/(reference|decisions)\/|CHANGELOG)/.test(link)

/**
 * Rspress calls this with its results. It lists the guides before the reference, the decisions and the changelog.
 *
 * A search for a code starts with that code's own section. Rspress alone can miss it, because it looks at only seven
 * pages, and parts of a code such as NO and SHARE are on most pages.
 */
export function onSearch(query, [{ result }]) {
  const wanted = query.trim().toUpperCase()
  const sections = codes
    .filter(({ code }) => code === wanted)
    .map(({ code, title, link }) => ({ type: 'header', title, header: code, link, query, highlightInfoList: [] }))
  const others = result.filter(({ link }) => !sections.some((section) => section.link === link))

  result.splice(0, result.length, ...sections, ...others.filter(isGuide), ...others.filter((item) => !isGuide(item)))
}
