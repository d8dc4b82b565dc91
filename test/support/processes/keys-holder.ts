// Reaches or starts a signer as an operator does, and does nothing else. Logs what it can read.
import { readFileSync } from 'node:fs'
import { createLog } from '#operator/app/log.ts'
import { openKeys } from '#operator/app/node/keys.ts'
import { runService } from '#operator/app/node/lifecycle.ts'

const { config, tries = [] } = JSON.parse(process.argv[2] ?? '') as Parameters<typeof openKeys>[0] & {
  readonly tries?: string[]
}

function getOutcome(path: string): unknown {
  try {
    return readFileSync(path) && 'read'
  } catch (error) {
    return (error as NodeJS.ErrnoException).code
  }
}

await runService(createLog('info'), async ({ log, lifecycle }) => {
  const { keys, backups } = await openKeys({ config, log, lifecycle })
  log.info('ready', { pools: keys[0].signer.shares.pools().length, ...backups(), tried: tries.map(getOutcome) })
})
