import type { Command } from 'commander'
import { command } from '../support/command.ts'
import { json, operatorUrl } from '../support/flags.ts'
import { print } from '../support/print.ts'

type Flags = { readonly url: string; readonly json?: true }

export function statusCommand(): Command {
  return command('status', {
    summary: 'show how a running operator is doing',
    description: ['Reads /status of a running operator: its endpoints, peers, pools, duties and what it waits for.'],
    flags: [operatorUrl(), json()],
    example: ['openpools status --url http://127.0.0.1:8645'],
  }).action(async (flags: Flags) => {
    const { readStatus, statusTable } = await import('../../operator/app/status/table.ts')
    const status = await readStatus(flags.url)
    print({ json: flags.json === true, text: statusTable(status), data: status })
  })
}
