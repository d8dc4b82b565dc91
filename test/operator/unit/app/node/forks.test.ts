import assert from 'node:assert/strict'
import { it } from 'node:test'
import { loadBeaconSpec } from '../../../../../ethereum/beacon/api/spec.ts'
import { watchForks } from '../../../../../operator/app/node/forks.ts'
import { recordingLog } from '../../../../support/adapters/log.ts'
import { until } from '../../../../support/adapters/wait.ts'
import { MAINNET_SPEC, specServer } from '../../../../support/chain/spec-server.ts'

it('warns of an unknown fork that only the last beacon node knows, while the first one is down', async (t) => {
  const [old, updated] = [specServer(MAINNET_SPEC), specServer({ ...MAINNET_SPEC, HEZE_FORK_EPOCH: '500000' })]
  const stop = new AbortController()
  await Promise.all([old.start(), updated.start()])
  t.after(() => Promise.all([stop.abort(), old.stop(), updated.stop()]))
  const [spec, log] = [await loadBeaconSpec(old.url), recordingLog()]
  const fork = watchForks({ urls: ['http://127.0.0.1:9', old.url, updated.url], spec, log }, stop.signal)
  await until('the fork', () => fork()?.name === 'heze')
  assert.match(log.lines.join('\n'), /^install a newer release before this fork \{"fork":"heze"/)
})
