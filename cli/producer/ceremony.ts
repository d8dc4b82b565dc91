import { type Command, Option } from 'commander'
import { command } from '../support/command.ts'
import { json, operatorUrl } from '../support/flags.ts'
import { print } from '../support/print.ts'

type Flags = { readonly url: string; readonly once?: true; readonly json?: true }

export function ceremonyCommand(): Command {
  return command('ceremony', {
    summary: 'show the key ceremonies of a running operator, live',
    description: [
      'Shows the key generations and rotations that a running operator takes part in, live. It shows the stage, the',
      'time left, missing members, complaints and faults, and why the last ceremonies failed. Press Ctrl-C to stop.',
      'If the output is redirected, it prints the table again after each change.',
    ],
    flags: [operatorUrl(), new Option('--once', 'print once and exit'), json().conflicts(['once'])],
    example: ['openpools ceremony --url http://127.0.0.1:8645'],
  }).action(async ({ url, once, json: asJson }: Flags) => {
    const { readStatus } = await import('./status/table.ts')
    const status = await readStatus(url)
    if (asJson || once) {
      const { formatCeremonyTable } = await import('./status/ceremony-table.ts')
      return print({ json: asJson === true, text: formatCeremonyTable(status, Date.now()), data: status.ceremonies })
    }
    const { watchCeremonies } = await import('./status/ceremony-watch.ts')
    await watchCeremonies({ url, first: status, screen: process.stdout })
  })
}
