import type { Connected } from '#deploy/chain.ts'
import type { Setup, Watched } from '../context.ts'
import type { Operator } from '../operators.ts'
import { formatStatusLine } from '../report/status-line.ts'
import { BeaconApi } from './beacon-api.ts'
import { DutyWatch } from './duty-watch.ts'
import { HeadWatch } from './heads.ts'
import { HezeWatch } from './heze-watch.ts'

/** Watches a chain's heads and duties from its current head until the scenario ends, and shows them on the screen. */
export async function startWatchers(
  { screen, slotSeconds, profile, atEnd }: Setup,
  { clients, chain, provider }: Connected,
  operators: readonly Operator[],
): Promise<Watched> {
  const beacon = new BeaconApi(clients.beaconUrl)
  const slotsPerEpoch = Number(chain.slotsPerEpoch)
  const duties = new DutyWatch(beacon, { slotsPerEpoch, firstSlot: (await beacon.header('head'))?.slot })
  const heads = new HeadWatch(beacon)
  heads.onHead(({ slot }) => duties.catchUp(slot))

  const { hezeEpoch } = profile.chain
  const heze = hezeEpoch === undefined ? undefined : new HezeWatch(beacon, screen, hezeEpoch)
  if (heze !== undefined) heads.onHead((head) => heze.onHead(head))

  const ended = new AbortController()
  void heads.follow(ended.signal)
  atEnd(() => ended.abort())
  screen.showStatusLine(() => {
    const position = heads.latest
    if (position === undefined) return ''
    return formatStatusLine({ operators, position, slotsPerEpoch, slotSeconds, now: performance.now() })
  })
  return { clients, chain, provider, beacon, slotsPerEpoch, heads, duties, heze }
}
