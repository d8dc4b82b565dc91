import type { Pool } from '#client/rules/network-state.ts'
import type { Address, Epoch, PoolId, ProducerId, Root, Slot } from '#common/ids.ts'
import type { Call } from '#contracts/ports.ts'
import type { OperatorMessage } from '#operator/ports/operator-messages.ts'
import { getDomainSeparator } from '#operator/protocol/messages/eip712.ts'
import { INSTANCE_CODES, ZERO_ROOT } from '#operator/protocol/qbft/types.ts'
import { DEPLOYMENT_WORDS } from '#operator/signer/chain/abi.generated.ts'
import type { SignerBlock, SignerChain, SignerDeployment } from '#operator/signer/chain/port.ts'
import { ChainError } from '#rpc/errors.ts'

const addressAt = (at: number): Address => `0x${(0xc0 + at).toString(16).repeat(20)}` as Address

export const DEPLOYMENT: SignerDeployment = {
  chainId: 1n,
  addresses: Object.fromEntries(
    Object.keys(DEPLOYMENT_WORDS.addresses).map((name, at) => [name, addressAt(at)]),
  ) as SignerDeployment['addresses'],
  genesisTime: 1_606_824_023,
  secondsPerSlot: 12,
  slotsPerEpoch: 32,
  genesisForkVersion: '0x00000000',
  genesisValidatorsRoot: `0x${'4b'.repeat(32)}` as Root,
  attemptLength: 48,
}

/** Returns a prepare about the attestation of pool 1 in a slot. */
export const createPrepare = (slot: number, value: Root): OperatorMessage => ({
  kind: 'qbft',
  domainSeparator: getDomainSeparator({ chainId: DEPLOYMENT.chainId, contract: DEPLOYMENT.addresses.ceremonies }),
  instance: { poolId: 1, height: slot, duty: INSTANCE_CODES.attestation },
  statement: { type: 'prepare', round: 1, value, preparedRound: 0, preparedValue: ZERO_ROOT },
})

type State = { readonly block: SignerBlock; readonly pools: readonly Pool[] }

/** The state that a test gives the chain. By default, the head has the finalized pools and is 2 epochs ahead. */
export type ChainState = {
  readonly finalized: readonly Pool[]
  readonly head?: readonly Pool[]
  readonly finalizedEpoch?: Epoch | number
  readonly headSlot?: number
}

/** A chain for signers, whose pools a test sets by hand. */
export class FakeSignerChain implements SignerChain {
  /** The operator of each producer. */
  readonly producers = new Map<ProducerId, Address>()
  isDown = false
  /** The producers that were not checked in at the last draw. */
  away = 0
  /** The client has forgotten the final state. */
  isPruned = false
  /** The pools of each call. */
  readonly calls: (readonly PoolId[])[] = []
  readonly #deployment: SignerDeployment
  #blocks = 0
  #states: { readonly head: State; readonly finalized: State }

  constructor(state: ChainState = { finalized: [] }, deployment: Partial<SignerDeployment> = {}) {
    this.#deployment = { ...DEPLOYMENT, ...deployment }
    this.#states = this.#getStates(state)
  }

  /** Goes on to a new final block and a new head. */
  show(state: ChainState): void {
    this.#states = this.#getStates(state)
  }

  async getDeployment(): Promise<SignerDeployment> {
    this.#answer()
    return this.#deployment
  }

  async getBlocks(): ReturnType<SignerChain['getBlocks']> {
    this.#answer()
    return { head: this.#states.head.block, finalized: this.#states.finalized.block }
  }

  async getPools(ids: readonly PoolId[], { hash }: SignerBlock): Promise<readonly Pool[] | undefined> {
    this.#answer()
    if (ids.length === 0) return []
    this.calls.push(ids)

    const { head, finalized } = this.#states
    return (this.isPruned ? [head] : [head, finalized])
      .find(({ block }) => block.hash === hash)
      ?.pools.filter(({ id }) => ids.includes(id))
  }

  async getOperators(ids: readonly ProducerId[]): Promise<readonly Address[]> {
    this.#answer()
    return ids.map((id) => this.producers.get(id) ?? (`0x${'00'.repeat(20)}` as Address))
  }

  async getNonce(): Promise<number> {
    this.#answer()
    return 0
  }

  read = (async ({ method }: Call) => {
    this.#answer()

    const all = BigInt(this.producers.size)
    return method === 'getDraw' ? { timestamp: 1n } : { expected: all, present: all - BigInt(this.away), lastId: all }
  }) as SignerChain['read']

  #answer(): void {
    if (this.isDown) throw new ChainError('UNREACHABLE', 'no execution client answers')
  }

  #getStates({ finalized, head = finalized, finalizedEpoch = 0, headSlot }: ChainState) {
    const { slotsPerEpoch, genesisTime, secondsPerSlot } = this.#deployment

    const stateAt = (slot: number, pools: readonly Pool[]): State => {
      // Later blocks have higher numbers, also in a folder that another chain of the test has served.
      const number = Math.max(this.#blocks + 1, Math.floor(performance.now() * 1_000))
      this.#blocks = number

      const hash = `0x${number.toString(16).padStart(64, '0')}` as Root
      return { pools, block: { number, hash, slot: slot as Slot, timestamp: genesisTime + slot * secondsPerSlot } }
    }

    return {
      // As after Gloas, the finalized payload is the one before the checkpoint's slot.
      finalized: stateAt(Math.max(0, finalizedEpoch * slotsPerEpoch - 1), finalized),
      head: stateAt(headSlot ?? (finalizedEpoch + 2) * slotsPerEpoch, head),
    }
  }
}
