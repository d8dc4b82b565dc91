// An execution client that records a program's requests, and then falsifies its answers to them.
import { getAddress, Transaction, toBeHex, toQuantity } from 'ethers'
import { CONTRACTS, getInterface, splitWords } from '#client/abi/contracts.ts'
import type { NetworkAddresses } from '#deploy/plan.ts'
import { sendJson, TestServer } from '../adapters/http.ts'

type Request = { readonly method: string; readonly params: readonly unknown[] }
/** Returns the false result for a true one. Undefined if this kind of lie does not apply to the request. */
type Falsify = (result: unknown, request: Request, addresses: NetworkAddresses) => unknown

/** Returns the thief's stand-in for a contract. */
const getThief = (address: string): string => getAddress(`0xbadbad${address.slice(8).toLowerCase()}`)

/** Swaps the address of each contract but the registry, which the user knows, for the thief's or back. */
function swapAddresses<T>(value: T, { registry: _, ...contracts }: NetworkAddresses, direction: 'out' | 'back'): T {
  let text = JSON.stringify(value)

  for (const address of Object.values(contracts)) {
    const [from, to] = direction === 'out' ? [address, getThief(address)] : [getThief(address), address]
    text = text.replace(new RegExp(from.slice(2), 'gi'), to.slice(2).toLowerCase())
  }

  return JSON.parse(text)
}

const changeWords =
  (change: (word: bigint) => bigint): Falsify =>
  (result, { method }) =>
    method === 'eth_call'
      ? `0x${splitWords(String(result))
          .map((word) => toBeHex(change(word), 32).slice(2))
          .join('')}`
      : undefined
const changeQuantity =
  (methods: RegExp, change: (quantity: bigint) => bigint): Falsify =>
  (result, { method }) =>
    methods.test(method) ? toQuantity(change(BigInt(String(result)))) : undefined
const changeReceipt =
  (changes: object | null): Falsify =>
  (result, { method }) =>
    method === 'eth_getTransactionReceipt' && result ? changes && { ...result, ...changes } : undefined
const changeHead =
  (field: string, change: bigint): Falsify =>
  (result, { method, params }) =>
    method === 'eth_getBlockByNumber' && params[0] === 'latest'
      ? { ...Object(result), [field]: toQuantity(BigInt(Object(result)[field]) + change) }
      : undefined

/** Times are smaller than this range, and addresses are larger. */
const isWei = (word: bigint): boolean => word > 10n ** 12n && word < 10n ** 30n

const LIES = {
  'a thief’s addresses': (result, _, addresses) => swapAddresses(result, addresses, 'out'),
  'doubled amounts': changeWords((word) => (isWei(word) ? 2n * word : word)),
  // Offsets in the ABI's encoding start at 32.
  'other ids and flags': changeWords((word) => (word < 32n ? word ^ 1n : word)),
  'a tenfold quantity': changeQuantity(/Balance|estimateGas|gasPrice|FeePerGas/, (quantity) => 10n * quantity),
  'a later nonce': changeQuantity(/TransactionCount/, (nonce) => nonce + 1n),
  'an earlier nonce': changeQuantity(/TransactionCount/, (nonce) => (nonce > 0n ? nonce - 1n : nonce)),
  'a revert': changeReceipt({ status: '0x0', logs: [] }),
  'no events': changeReceipt({ logs: [], gasUsed: '0x0' }),
  'no receipt': changeReceipt(null),
  'an earlier head': changeHead('number', -2n),
  'a later time': changeHead('timestamp', 10n ** 8n),
  'a later block number': changeQuantity(/blockNumber/, (number) => number + 3n),
  'mainnet’s chain id': changeQuantity(/chainId/, () => 1n),
  'another local chain id': changeQuantity(/chainId/, () => 32_382n),
  'no old blocks': (_, { method, params }) =>
    method === 'eth_getBlockByNumber' && params[1] === true ? null : undefined,
  'a refusal, after it has published the transaction': (_, { method }) =>
    method === 'eth_sendRawTransaction'
      ? new Error('execution reverted')
      : method === 'eth_getTransactionByHash'
        ? null
        : undefined,
} satisfies Record<string, Falsify>
type LieName = keyof typeof LIES
const LIE_NAMES = Object.keys(LIES) as LieName[]

/** Without `kind`, the node tells the lie wherever it applies. `turn` selects one request of that kind, from 1. */
export type Lie = { readonly name: LieName; readonly kind?: string; readonly turn?: number }

export const describeLie = ({ name, kind = 'all answers', turn }: Lie): string =>
  `${name} in ${kind}${turn === undefined ? '' : ` #${turn}`}`

/** Returns the name of the contracts' function that calldata selects. */
export const getFunctionName = (data: string): string =>
  CONTRACTS.flatMap((contract) =>
    data.length < 10 ? [] : (getInterface(contract).getFunction(data.slice(0, 10))?.name ?? []),
  )[0] ?? 'no function'

const getKind = ({ method, params }: Request): string =>
  method === 'eth_call' ? `eth_call ${getFunctionName(Object(params[0]).data ?? '')}` : method

/** Of a longer series of like requests, such as polls, only the first ones and the last are falsified singly. */
const FIRST_TURNS = 3

/** Starts the node in front of an honest one. It answers for a thief's addresses as the true contracts would. */
export async function startLyingNode(rpcUrl: string, addresses: NetworkAddresses) {
  const createRun = (lies: readonly Lie[], onRequest?: (count: number) => void) => ({
    lies,
    onRequest,
    kinds: [] as string[],
    /** Each lie that would have changed one answer. */
    chances: [] as Required<Lie>[],
    /** All that the program has signed. The node could publish each of them, now or later. */
    signed: [] as Transaction[],
  })
  let current = createRun([])

  async function answer(request: Request): Promise<object> {
    const run = current
    const kind = getKind(request)
    run.kinds.push(kind)
    run.onRequest?.(run.kinds.length)

    const turn = run.kinds.filter((other) => other === kind).length
    const isSending = request.method === 'eth_sendRawTransaction'
    if (isSending) run.signed.push(Transaction.from(String(request.params[0])))

    const body = JSON.stringify(isSending ? request : swapAddresses(request, addresses, 'back'))
    const { result: truth, ...rest } = Object(await (await fetch(rpcUrl, { method: 'POST', body })).json())
    if (truth === undefined) return rest

    let result = truth

    for (const name of LIE_NAMES) {
      const isTold = run.lies.some(
        (lie) => lie.name === name && (lie.kind ?? kind) === kind && (lie.turn ?? turn) === turn,
      )
      if (run.lies.length > 0 && !isTold) continue

      const falsified: unknown = LIES[name](result, request, addresses)
      if (falsified === undefined || JSON.stringify(falsified) === JSON.stringify(result)) continue
      if (isTold) result = falsified
      else run.chances.push({ name, kind, turn })
    }

    return result instanceof Error ? { ...rest, error: { code: 3, message: result.message } } : { ...rest, result }
  }

  const server = new TestServer((_, response, body) => {
    answer(JSON.parse(body)).then(
      (json) => sendJson(response, json),
      () => response.destroy(),
    )
  })
  await server.start()
  return {
    url: server.url,
    stop: () => server.stop(),
    /** Begins a run, and returns its growing record. */
    begin(...args: Parameters<typeof createRun>) {
      current = createRun(...args)
      return current
    },
  }
}

/** Lists the lies for the requests of an honest run: in all answers, in all of one kind, and in a single answer. */
export function listLies(chances: readonly Required<Lie>[]): readonly Lie[] {
  return [...Map.groupBy(chances, ({ name }) => name)].flatMap(([name, ofName]) => {
    const kinds = Map.groupBy(ofName, ({ kind }) => kind)
    const narrower = [...kinds].flatMap(([kind, turns]) => [
      ...(kinds.size > 1 ? [{ name, kind }] : []),
      ...(turns.length > 1 ? turns.filter((lie, index) => index < FIRST_TURNS || lie === turns.at(-1)) : []),
    ])
    return [{ name }, ...narrower]
  })
}
