import type { SecretKey } from '@chainsafe/blst'
import { toRoot, toSlot, toValidatorIndex } from '#common/parse.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { ssz } from '#ethereum/ssz.ts'
import { rootAt } from '../duty-messages.ts'

type Contradiction = { readonly index: number; readonly key: SecretKey; readonly slot: number }

/** Signs two blocks for one slot, and shows them to the beacon node: it takes them as a proposer slashing. */
export async function slashProposer(
  { beaconUrl, beacon }: { readonly beaconUrl: string; readonly beacon: BeaconNode },
  { index, key, slot }: Contradiction,
): Promise<void> {
  const signedHeader = (mark: number) => {
    const message = { ...ssz.phase0.BeaconBlockHeaderBigint.defaultValue(), slot: BigInt(slot), proposerIndex: index }
    message.stateRoot = new Uint8Array(32).fill(mark)

    const parentRoot = toRoot(bytesToHex(message.parentRoot))
    const stateRoot = toRoot(bytesToHex(message.stateRoot))
    const header = {
      slot: toSlot(slot),
      proposerIndex: toValidatorIndex(index),
      parentRoot,
      stateRoot,
      bodyRoot: parentRoot,
    }
    return { message, signature: key.sign(hexToBytes(rootAt(beacon, { type: 'block', header }))).toBytes() }
  }

  const slashing = ssz.phase0.ProposerSlashing.toJson({
    signedHeader1: signedHeader(1),
    signedHeader2: signedHeader(2),
  })
  const answer = await fetch(`${beaconUrl}/eth/v1/beacon/pool/proposer_slashings`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(slashing),
  })
  if (!answer.ok)
    throw new Error(`expected the beacon node to take the slashing, got ${answer.status}: ${await answer.text()}`)
}
