import { computeThreshold } from '#client/rules/cluster.ts'
import type { MemberIndex, PoolId, Root } from '#common/ids.ts'
import { DepositPartials } from '#operator/deposit/partials.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { decodeDepositMessage, encodeDepositMessage } from '#operator/protocol/messages/deposit.ts'
import type { NativeSecretKey } from '#operator/signer/keys/keystore.ts'
import { signDutyWith } from '#operator/signer/keys/signing-key.ts'
import { filledRoot } from '#test/support/operator/signer.ts'
import { createDealerKey } from '#test/support/simulation/deposit/run.ts'
import { type Flood, SIZE } from './qbft.ts'

const { groupKey, publicShares, secrets } = createDealerKey(SIZE)
const quorum = computeThreshold(SIZE)
const ROOT = filledRoot(255)
const createPartial = (member: number, signed: Root, root = signed) => ({
  poolId: 1 as PoolId,
  root,
  signature: signDutyWith(secrets[member - 1] as NativeSecretKey, signed),
})

/** A sender that lacks one partial signature. So each of the peer's could complete the deposit. */
export async function openDeposit(): Promise<{ readonly receive: (bytes: Uint8Array) => void }> {
  const partials = new DepositPartials({ combine: combinePartials, verify: verifySignature }, () => {})
  for (let member = 1; member < quorum; member++) partials.receive(member as MemberIndex, createPartial(member, ROOT))
  void partials.combine({ publicKey: groupKey, publicShares, quorum }, ROOT, new AbortController().signal)
  return { receive: (bytes) => partials.receive(SIZE as MemberIndex, decodeDepositMessage(bytes)) }
}

/** Each signature is a new point. */
export const depositFloods = (): Readonly<Record<string, Flood<Uint8Array>>> => ({
  'bad partial signatures': (at) => encodeDepositMessage(createPartial(SIZE, filledRoot(at), ROOT)),
  'partial signatures of other blocks in between': (at) =>
    encodeDepositMessage(createPartial(SIZE, filledRoot(at), at % 2 ? ROOT : filledRoot(at))),
})
