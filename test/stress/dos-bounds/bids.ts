import { computeThreshold } from '#client/rules/cluster.ts'
import type { MemberIndex, Root } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { computeSigningRoot } from '#ethereum/spec/signing-roots.ts'
import { MAX_BUILDERS } from '#ethereum/spec/validator-messages.ts'
import { DirectBids } from '#operator/duties/bids/direct-bids.ts'
import { toSignRequest } from '#operator/duties/bids/signing.ts'
import { listTurns } from '#operator/duties/block-offers.ts'
import { SlotClock } from '#operator/duties/time.ts'
import type { DutyToSign } from '#operator/ports/signer.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { type BidsMessage, encodeBidsMessage } from '#operator/protocol/messages/bids.ts'
import { signDutyWith } from '#operator/signer/keys/signing-key.ts'
import { at } from '#test/support/at.ts'
import { partialMock } from '#test/support/mock.ts'
import { settle, slot, TestClock, testPool } from '#test/support/operator/duties.ts'
import { filledRoot } from '#test/support/operator/signer.ts'
import { createDealerKey } from '#test/support/simulation/deposit/run.ts'
import { type Flood, SIZE } from './qbft.ts'

type Ports = ConstructorParameters<typeof DirectBids>[0]

const { groupKey, publicShares, secrets } = createDealerKey(SIZE)
const POOL = { ...testPool(1, SIZE).pool, publicKey: groupKey, publicShares }
const BLOCK = { poolId: POOL.poolId, slot: slot(40) }
const HOSTS = Array.from({ length: MAX_BUILDERS }, (_, index) => `builder-${index}`)
const [LEADER, ...OTHERS] = listTurns({ ...BLOCK, pool: POOL }) as readonly [MemberIndex, ...MemberIndex[]]

const signRoot = (member: number, root: Root) => signDutyWith(at(secrets, member - 1), root)
const sign = (member: number, { message, fork }: DutyToSign) => signRoot(member, computeSigningRoot(message, fork))

function createMember(self: MemberIndex) {
  const block = { pool: { ...POOL, self }, slot: BLOCK.slot }
  const ports = partialMock<Ports>({
    time: new SlotClock(new TestClock(), { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32 }),
    log: silentLog,
    scheme: { combine: combinePartials, verify: verifySignature },
    builderUrls: HOSTS.map((host) => `https://${host}`),
    listUpcoming: () => [block],
    signal: new AbortController().signal,
    network: { send() {} },
    signer: { sign: async (request: DutyToSign) => sign(self, request) },
    beacon: { spec: { genesisForkVersion: '0x00000000' }, async announceBidRequest() {} },
  })
  const bids = new DirectBids(ports)
  const receiveFrom = (member: number) => (bytes: Uint8Array) => bids.receive(at(POOL.members, member - 1), bytes)
  return {
    bids,
    receiveFrom,
    signAs: (member: number) => HOSTS.map((host) => sign(member, toSignRequest(ports, block, host))),
  }
}

/** A member, which the peer reaches as the block's first leader. */
export const openBidsMember = async () => ({ receive: createMember(at(OTHERS, 0)).receiveFrom(LEADER) })

/** A first leader that lacks one answer. So each of the peer's could complete all requests. */
export async function openBidsLeader(): Promise<{ readonly receive: (bytes: Uint8Array) => void }> {
  const { bids, receiveFrom, signAs } = createMember(LEADER)
  bids.ask()
  await settle()
  for (const member of OTHERS.slice(0, computeThreshold(SIZE) - 2))
    receiveFrom(member)(encodeBidsMessage({ ...BLOCK, kind: 'answer', partials: signAs(member) }))
  return { receive: receiveFrom(at(OTHERS, SIZE - 2)) }
}

/** Each request has new hosts, and each answer new, false signatures. */
export const BIDS_FLOODS: Readonly<Record<BidsMessage['kind'], Flood<Uint8Array>>> = {
  request: (count) => encodeBidsMessage({ ...BLOCK, kind: 'request', hosts: HOSTS.map((host) => `${host}.${count}`) }),
  answer: (count) =>
    encodeBidsMessage({ ...BLOCK, kind: 'answer', partials: HOSTS.map(() => signRoot(1, filledRoot(count))) }),
}
