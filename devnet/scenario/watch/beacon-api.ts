/** A validator as the Beacon API returns it. */
export type ValidatorRecord = {
  readonly index: number
  readonly pubkey: string
  readonly balance: bigint
  readonly status: string
  /** These epochs are `Infinity` until the chain has set them. */
  readonly eligibilityEpoch: number
  readonly activationEpoch: number
  readonly exitEpoch: number
}
export type Header = {
  readonly root: string
  readonly slot: number
  readonly proposerIndex: number
  readonly parentRoot: string
  readonly stateRoot: string
}
type CheckpointData = { readonly epoch: string; readonly root: string }
/** An `AttestationData`, as the API writes it. */
export type AttestationData = {
  readonly slot: string
  readonly index: string
  readonly beacon_block_root: string
  readonly source: CheckpointData
  readonly target: CheckpointData
}
export type Block = {
  readonly slot: number
  readonly proposerIndex: number
  /** The hash of the block's execution payload or, from Gloas on, of the payload that its bid commits to. */
  readonly payloadHash: string
  /** The parent hash of that payload. It shows whether the previous block's payload was revealed. */
  readonly parentPayloadHash: string
  readonly attestations: readonly {
    readonly slot: number
    readonly aggregationBits: string
    readonly committeeBits: string
    readonly data: AttestationData
  }[]
  /** Bitfield of the sync committee positions whose signatures the block includes. */
  readonly syncBits: string
}

type Json = Readonly<Record<string, unknown>>
const FAR_FUTURE = '18446744073709551615'
const parseEpoch = (text: string | undefined): number => (text === FAR_FUTURE ? Infinity : Number(text))

/** A minimal Beacon API client on plain `fetch`. It shares no code with the operators, so it can check them. */
export class BeaconApi {
  readonly #url: string

  constructor(url: string) {
    this.#url = url
  }

  async #get(path: string): Promise<unknown> {
    return (await this.#getResponse(path))?.data
  }

  async #getResponse(path: string): Promise<Json | undefined> {
    // No timeout here: the stage has one, and a slow response alone is no failure.
    const response = await fetch(`${this.#url}${path}`, { headers: { accept: 'application/json' } })
    if (response.status === 404) return undefined
    if (!response.ok) throw new Error(`the beacon API answered ${response.status} to ${path}`)
    return (await response.json()) as Json
  }

  async header(id: string): Promise<Header | undefined> {
    const data = (await this.#get(`/eth/v1/beacon/headers/${id}`)) as
      | { root: string; header: { message: Record<string, string> } }
      | undefined
    if (data === undefined) return undefined

    const { slot, proposer_index, parent_root, state_root } = data.header.message
    return {
      root: data.root,
      slot: Number(slot),
      proposerIndex: Number(proposer_index),
      parentRoot: String(parent_root),
      stateRoot: String(state_root),
    }
  }

  async finalizedEpoch(): Promise<number> {
    const data = (await this.#get('/eth/v1/beacon/states/head/finality_checkpoints')) as {
      finalized: { epoch: string }
    }
    return Number(data.finalized.epoch)
  }

  async validators(stateId: string, keys: readonly string[]): Promise<readonly ValidatorRecord[]> {
    if (keys.length === 0) return []

    const data = (await this.#get(
      `/eth/v1/beacon/states/${stateId}/validators?id=${keys.join(',')}`,
    )) as readonly Json[]
    return data.map((entry) => {
      const validator = entry.validator as Record<string, string>
      return {
        index: Number(entry.index),
        pubkey: String(validator.pubkey),
        balance: BigInt(String(entry.balance)),
        status: String(entry.status),
        eligibilityEpoch: parseEpoch(validator.activation_eligibility_epoch),
        activationEpoch: parseEpoch(validator.activation_epoch),
        exitEpoch: parseEpoch(validator.exit_epoch),
      }
    })
  }

  /** Returns the state's pending deposits, summed by public key, in gwei. */
  async pendingDeposits(stateId: string): Promise<ReadonlyMap<string, bigint>> {
    const data = (await this.#get(`/eth/v1/beacon/states/${stateId}/pending_deposits`)) as readonly {
      pubkey: string
      amount: string
    }[]
    const sums = new Map<string, bigint>()
    for (const { pubkey, amount } of data) sums.set(pubkey, (sums.get(pubkey) ?? 0n) + BigInt(amount))
    return sums
  }

  async block(id: string): Promise<Block | undefined> {
    const data = (await this.#get(`/eth/v2/beacon/blocks/${id}`)) as
      | { message: { slot: string; proposer_index: string; body: Json } }
      | undefined
    if (data === undefined) return undefined

    const { body, slot, proposer_index } = data.message
    const bid = body.signed_execution_payload_bid as { readonly message: Json } | undefined
    const payload = bid?.message ?? (body.execution_payload as Json)
    const attestations = body.attestations as readonly {
      aggregation_bits: string
      committee_bits: string
      data: AttestationData
    }[]
    return {
      slot: Number(slot),
      proposerIndex: Number(proposer_index),
      payloadHash: String(payload.block_hash),
      parentPayloadHash: String(payload.parent_block_hash ?? payload.parent_hash),
      attestations: attestations.map((entry) => ({
        slot: Number(entry.data.slot),
        aggregationBits: entry.aggregation_bits,
        committeeBits: entry.committee_bits,
        data: entry.data,
      })),
      syncBits: (body.sync_aggregate as Record<string, string>).sync_committee_bits ?? '0x',
    }
  }

  /** Returns the name of a block's fork, in lower case. */
  async blockVersion(id: string): Promise<string | undefined> {
    return (await this.#getResponse(`/eth/v2/beacon/blocks/${id}`))?.version as string | undefined
  }

  async committees(
    epoch: number,
  ): Promise<readonly { readonly slot: number; readonly index: number; readonly validators: readonly number[] }[]> {
    const data = (await this.#get(`/eth/v1/beacon/states/head/committees?epoch=${epoch}`)) as readonly {
      slot: string
      index: string
      validators: readonly string[]
    }[]
    return data.map(({ slot, index, validators }) => ({
      slot: Number(slot),
      index: Number(index),
      validators: validators.map(Number),
    }))
  }

  /** Returns the validator indices of the sync committee, by position. */
  async syncCommittee(epoch: number): Promise<readonly number[]> {
    const data = (await this.#get(`/eth/v1/beacon/states/head/sync_committees?epoch=${epoch}`)) as {
      validators: readonly string[]
    }
    return data.validators.map(Number)
  }

  async proposers(epoch: number): Promise<readonly { readonly slot: number; readonly index: number }[]> {
    const data = (await this.#get(`/eth/v1/validator/duties/proposer/${epoch}`)) as readonly {
      slot: string
      validator_index: string
    }[]
    return data.map(({ slot, validator_index }) => ({ slot: Number(slot), index: Number(validator_index) }))
  }
}
