import type { Connected } from '#deploy/chain.ts'
import type { Setup, Watched } from '../context.ts'
import type { Operator } from '../operators.ts'
import { formatStatusLine } from '../report/status-line.ts'
import { BeaconApi } from './beacon-api.ts'
import { DutyWatch } from './duty-watch.ts'
import { FORKS, ForkWatch } from './fork-watch.ts'
import { HeadWatch } from './heads.ts'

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

  const forks = FORKS.flatMap((name) => {
    const epoch = profile.chain[`${name}Epoch`]
    return epoch === undefined ? [] : new ForkWatch(beacon, screen, name, epoch)
  })
  for (const fork of forks) heads.onHead((head) => fork.onHead(head))

  const ended = new AbortController()
  void heads.follow(ended.signal)
  atEnd(() => ended.abort())
  screen.showStatusLine(() => {
    const position = heads.latest
    if (position === undefined) return ''
    return formatStatusLine({ operators, position, slotsPerEpoch, slotSeconds, now: performance.now() })
  })
  return { clients, chain, provider, beacon, slotsPerEpoch, heads, duties, forks }
}
