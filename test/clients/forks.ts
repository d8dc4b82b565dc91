import assert from 'node:assert/strict'
import { loadBeaconSpec, loadSchedule } from '#ethereum/beacon/api/spec.ts'
import { readForkTimes } from '#ethereum/execution/fork-times.ts'
import { findMissingClientFork } from '#operator/app/forks/outdated-nodes.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'

const TIMEOUT_MS = 60_000

/**
 * Checks that an execution client is not blamed for the blob-parameter fork that it shares with its beacon node. As a
 * control, it must be blamed for a fork one epoch later.
 */
export async function assertClientHasFork(
  { executionUrl, beaconUrl }: { readonly executionUrl: string; readonly beaconUrl: string },
  epoch: number,
): Promise<void> {
  const spec = await loadBeaconSpec(beaconUrl)
  const schedule = { ...(await loadSchedule({ url: beaconUrl, timeoutMs: TIMEOUT_MS })), name: beaconUrl }
  const times = await readForkTimes(new JsonRpc(executionUrl), AbortSignal.timeout(TIMEOUT_MS))

  assert.ok(schedule.blobEpochs?.includes(epoch), `the beacon node has the blob epochs ${schedule.blobEpochs}`)
  assert.equal(findMissingClientFork(times, [schedule], spec), undefined, `eth_config gave ${JSON.stringify(times)}`)
  assert.ok(findMissingClientFork(times, [{ ...schedule, blobEpochs: [epoch + 1] }], spec), 'the control is not blamed')
}
