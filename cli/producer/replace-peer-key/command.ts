import type { Command } from 'commander'
import { command } from '#cli/support/command.ts'
import { confirm, yes } from '#cli/support/confirm.ts'
import { dataDir, json, passwordFile } from '#cli/support/flags.ts'
import { printResult } from '#cli/support/print.ts'

type Flags = { readonly dataDir: string; readonly passwordFile: string; readonly yes?: true; readonly json?: true }

export function replacePeerKeyCommand(): Command {
  return command('replace-peer-key', {
    summary: 'replace a stolen libp2p peer key',
    description: [
      'Replaces the peer key, which identifies this operator to other operators.',
      '',
      'The operator refuses to start while another instance with its keys is online, and anyone who steals the peer key can fake such an instance.',
      'This command writes a new key to the data directory, and the operator registers it on its next start.',
      'Key shares, clusters and the bond are not affected.',
      '',
      'Never use it to get past an instance that really is running: stop that one instead. Two operators with the same key shares can get validators slashed.',
    ],
    flags: [dataDir(), passwordFile(), yes(), json()],
    example: ['openpools replace-peer-key'],
  }).action(async (flags: Flags) => {
    const { replacePeerKey } = await import('./peer-key.ts')
    const peerId = await replacePeerKey(flags, (summary) => confirm(summary, flags))
    const text = [
      `The new peer id is ${peerId}. Restart the operator and its signer: the operator registers it.`,
      'If it still finds another instance, at a network address that is not yours, register your address with the owner’s wallet: "openpools register --print --owner …".',
      'The signer updates its backup at its next start. Older backups still hold the stolen key, and the recovery phrase still derives it.',
    ]
    printResult('replace-peer-key', flags, { text, data: { peerId } })
  })
}
