import type { PartialSignature, Slot } from '#common/ids.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { getGenesisFork } from '#ethereum/spec/validator-messages.ts'
import type { DutyToSign, ShareSigner } from '#operator/ports/signer.ts'
import type { DutyPool } from '../types.ts'

export type Block = { readonly pool: DutyPool; readonly slot: Slot }
export type SigningPorts = { readonly beacon: Pick<BeaconNode, 'spec'>; readonly signer: Pick<ShareSigner, 'sign'> }

/** A reorganization can hand a slot to the pool's next cluster, whose shares differ. */
export const getBlockId = ({ pool, slot }: Block): string => `${pool.poolId}/${pool.drawId}/${slot}`

/** Builders check a request without knowing the chain's state, so it is signed under the genesis fork. */
export function toSignRequest({ beacon }: SigningPorts, { pool, slot }: Block, host: string): DutyToSign {
  const fork = getGenesisFork(beacon.spec.genesisForkVersion)
  return { poolId: pool.poolId, drawId: pool.drawId, message: { type: 'bid-request', slot, host }, fork }
}

type FirstList = {
  readonly slot: Slot
  readonly hosts: readonly string[]
  signing?: Promise<readonly PartialSignature[]>
  /** The slot of the last attempt, if that has failed. */
  failedIn?: number
}

/** Signs the bid requests of one list of hosts for each block, whatever it is asked later. */
export class FirstLists {
  readonly #ports: SigningPorts
  readonly #lists = new Map<string, FirstList>()

  constructor(ports: SigningPorts) {
    this.#ports = ports
  }

  /**
   * Returns the partial signatures for a block's first list. After a failure, the signer is asked again in a later slot.
   * @throws The signer's refusal.
   */
  sign(block: Block, hosts: readonly string[], now: number): Promise<readonly PartialSignature[]> {
    const list = this.#lists.get(getBlockId(block)) ?? { slot: block.slot, hosts }
    this.#lists.set(getBlockId(block), list)
    if (list.signing !== undefined && (list.failedIn ?? now) === now) return list.signing

    const signOne = async (host: string) => this.#ports.signer.sign(toSignRequest(this.#ports, block, host))
    delete list.failedIn
    list.signing = Promise.all(list.hosts.map(signOne)).catch((failure: unknown) => {
      list.failedIn = now
      throw failure
    })
    return list.signing
  }

  prune(before: Slot): void {
    for (const [id, { slot }] of this.#lists) if (slot < before) this.#lists.delete(id)
  }
}
