export type Row = readonly string[]

/** The sentence by which a generated page warns against editing it. */
export const GENERATED_NOTICE = '`npm run docs` generates this page from the code.'

/** Returns a Markdown table. Line breaks in cells become spaces. */
export function renderTable(head: Row, rows: readonly Row[]): string {
  const lines = [head, head.map(() => '---'), ...rows.map((row) => row.map(escapeCell))]
  return lines.map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}

/** Joins headings, paragraphs and tables into the text of a Markdown file. */
export function renderPage(blocks: readonly string[]): string {
  return `${blocks.join('\n\n')}\n`
}

function escapeCell(text: string): string {
  return text.replaceAll('|', '\\|').replace(/\s+/g, ' ').trim()
}

/** Gives a code its own heading, which the website's search finds and which others can link to. */
export const renderCodeHeading = (code: string, level: number): string => `${'#'.repeat(level)} \`${code}\``
