import { setTimeout as sleep } from 'node:timers/promises'
import { redactUrl } from '#client/rpc/url.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { OperatorStatus } from '#operator/app/status.ts'
import { formatCeremonyTable } from './ceremony-table.ts'
import { readStatus } from './table.ts'

const POLL_INTERVAL_MS = 1_000
/** Moves the cursor home and clears the screen (ECMA-48). */
const CLEAR = '\u001b[H\u001b[2J'

type Screen = { readonly isTTY?: boolean; write(text: string): unknown }

/**
 * Shows the ceremonies of a running operator every second. Without a terminal it prints only
 * changes. Never ends.
 */
export async function watchCeremonies({
  url,
  first,
  screen,
}: {
  readonly url: string
  readonly first: OperatorStatus
  readonly screen: Screen
}): Promise<never> {
  let last = first
  let rendered = ''
  const render = (errorMessage = ''): void => {
    const content = errorMessage + JSON.stringify(last.ceremonies)
    if (!screen.isTTY && content === rendered) return
    rendered = content
    const lines = [...formatCeremonyTable(last, Date.now()), ...(errorMessage === '' ? [] : ['', errorMessage])]
    screen.write(
      screen.isTTY
        ? `${CLEAR}${redactUrl(url)}  ${new Date().toLocaleTimeString()}\n\n${lines.join('\n')}\n`
        : `${lines.join('\n')}\n\n`,
    )
  }
  for (render(); ; ) {
    await sleep(POLL_INTERVAL_MS)
    try {
      last = await readStatus(url)
      render()
    } catch (error) {
      render(getErrorMessage(error))
    }
  }
}
