import { hash } from 'node:crypto'

/** Few validators stay on a branch that has missed a fork, so it has a block only in every seventh slot. */
const BLOCK_INTERVAL_SLOTS = 7

type Checkpoint = { readonly epoch: string; readonly root: string }
type Finality = Readonly<Record<'previous_justified' | 'current_justified' | 'finalized', Checkpoint>>
export type Header = {
  readonly root: string
  readonly header: { readonly message: { readonly slot: string; readonly parent_root: string } }
}

/** Returns the `data` of a beacon node's response. Undefined if it has no such object. */
export async function readData<T>(url: string): Promise<T | undefined> {
  const response = await fetch(url, { headers: { accept: 'application/json' } })
  const body = (await response.json()) as { readonly data?: T }
  if (!response.ok && response.status !== 404) throw new Error(`${url}: status ${response.status}`)
  return body.data
}

/**
 * Returns the chain of a node that has missed the fork in `forkSlot`. It has the real blocks before that slot and
 * invented ones from then on, and never justifies or finalizes again.
 * @param historyUrl a beacon node of the real chain, with its old states
 */
export async function openOldBranch(historyUrl: string, forkSlot: number, slotsPerEpoch: number) {
  const readHeader = (id: string | number) => readData<Header>(`${historyUrl}/eth/v1/beacon/headers/${id}`)
  const findLatest = async (slot: number): Promise<Header> => (await readHeader(slot)) ?? findLatest(slot - 1)
  const last = await findLatest(forkSlot - 1)
  const statePath = `/eth/v1/beacon/states/${last.header.message.slot}/finality_checkpoints`
  const finality = await readData<Finality>(historyUrl + statePath)
  if (finality === undefined) throw new Error('the chain has no state before the fork')

  const invented = new Map<string, Header>()

  /** Returns the branch's latest block at a slot. */
  const getHead = (slot: number): Header => {
    const blockSlot = slot - ((slot - forkSlot + 1) % BLOCK_INTERVAL_SLOTS)
    if (blockSlot < forkSlot) return last

    const root = `0x${hash('sha256', `old branch ${blockSlot}`)}`
    const message = { ...last.header.message, slot: String(blockSlot), parent_root: getHead(blockSlot - 1).root }
    const header = { ...last, root, header: { ...last.header, message } }
    invented.set(root, header)
    return header
  }

  /** Looks up a block id of the Beacon API in the current slot. */
  const findHeader = async (id: string, slot: number): Promise<Header | undefined> => {
    if (id === 'head') return getHead(slot)
    if (id === 'finalized') return readHeader(finality.finalized.root)

    if (/^\d+$/.test(id) && Number(id) >= forkSlot) {
      const header = getHead(Math.min(Number(id), slot))
      return header.header.message.slot === id ? header : undefined
    }

    const real = await readHeader(id)
    return real !== undefined && Number(real.header.message.slot) < forkSlot ? real : invented.get(id)
  }

  const getAttestationData = (slot: number) => {
    const epoch = Math.floor(slot / slotsPerEpoch)
    const target = { epoch: String(epoch), root: getHead(epoch * slotsPerEpoch).root }
    const source = finality.current_justified
    return { slot: String(slot), index: '0', beacon_block_root: getHead(slot).root, source, target }
  }

  return { finality, getHead, findHeader, getAttestationData, isInvented: (root: string) => invented.has(root) }
}
