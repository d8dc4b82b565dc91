// Pins the bound that docs/trust.md states: two quorums of 11 among 16 members share six.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import type { BlsSignature, Epoch, MemberIndex } from '#common/ids.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import type { DutyToSign } from '#operator/ports/signer.ts'
import { blst, GROUP_ORDER } from '#operator/protocol/bls/backend.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { attestationRequest, getRequestRoot } from '#test/support/duty-messages.ts'
import { mockPool } from '#test/support/network-state.ts'
import { bound, TWEAK } from '#test/support/operator/signer.ts'
import { DEPLOYMENT, FakeSignerChain } from '#test/support/signer-chain.ts'
import { createDataDir, createSharing, QUORUM, SIZE, takeOver } from '#test/support/simulation/hostile/cluster.ts'

const MEMBERS = Array.from({ length: SIZE }, (_, index) => (index + 1) as MemberIndex)
const KEY = createSharing(1, 0, MEMBERS)
const EPOCH = 100

/** Returns the partial signature of a member that holds its share outside of any signer. */
function signWithStolenShare(member: MemberIndex, request: DutyToSign): BlsSignature {
  const share = (BigInt(KEY.secretAt(member).toHex()) + BigInt(TWEAK)) % GROUP_ORDER
  const secret = blst.SecretKey.fromHex(share.toString(16).padStart(64, '0'))
  return bytesToHex(secret.sign(hexToBytes(getRequestRoot(request))).toBytes()) as BlsSignature
}

it('hostile operators get a double vote from honest signers with six own seats of 16, and not with five', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'open-pools-bound-'))
  t.after(() => rmSync(directory, { recursive: true }))
  t.mock.timers.enable({ apis: ['Date'], now: (DEPLOYMENT.genesisTime + EPOCH * 32 * 12) * 1_000 })

  const pool = mockPool({
    stage: 'indexed',
    clusterStage: 'serving',
    groupKey: KEY.groupKey,
    publicSharesHash: hashPublicShares(KEY.publicShares),
    tweak: TWEAK,
    terms: [{ drawId: 0, from: 0 as Epoch }],
  })
  const chain = new FakeSignerChain({ finalized: [pool], finalizedEpoch: EPOCH - 2 })
  const honest = await Promise.all(
    MEMBERS.slice(5).map(async (member) => {
      const dataDir = join(directory, String(member))
      await createDataDir(dataDir, member, [KEY])

      const operator = await takeOver({ dataDir, chain, boot: 'first' })
      t.after(() => operator.stop())
      await operator.call('shares.sync')
      return { member, operator }
    }),
  )

  /** Asks as few signers as it needs. Returns whether the attacker has the validator's signature. */
  async function obtain(request: DutyToSign, ownSeats: number): Promise<boolean> {
    const partials = MEMBERS.slice(0, ownSeats).map((index) => ({
      index,
      signature: signWithStolenShare(index, request),
    }))

    for (const { member, operator } of honest.filter(({ member }) => member > ownSeats)) {
      if (partials.length === QUORUM) break

      const { result } = await operator.call('shares.sign', request)
      if (typeof result === 'string') partials.push({ index: member, signature: result as BlsSignature })
    }

    return (
      partials.length === QUORUM &&
      verifySignature(bound(KEY.groupKey), getRequestRoot(request), combinePartials(partials, QUORUM))
    )
  }

  for (const [ownSeats, epoch, expected] of [
    [5, EPOCH - 1, { firstVote: true, conflictingVote: false }],
    [6, EPOCH, { firstVote: true, conflictingVote: true }],
  ] as const) {
    const vote = (mark: number) => obtain(attestationRequest(epoch - 1, epoch, { drawId: 0, mark }), ownSeats)
    assert.deepEqual({ firstVote: await vote(1), conflictingVote: await vote(2) }, expected, `${ownSeats} own seats`)
  }
})
