// Every path that signs a transaction meets the same markets, and must sign nothing above the approved gas price.
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { BrowserProvider, getCreateAddress, parseUnits, Transaction, toQuantity, Wallet } from 'ethers'
import { network } from 'hardhat'
import { silentLog } from '#common/log.ts'
import { toAddress } from '#common/parse.ts'
import { GasBudget } from '#contracts/transactions/gas-budget.ts'
import { TransactionSender } from '#contracts/transactions/sender.ts'
import { sendCreations } from '#deploy/send.ts'
import { cancel } from '#ethereum/transactions/stuck.ts'
import { transact } from '#ethereum/transactions/transact.ts'
import { openStore } from '#operator/adapters/store/sqlite.ts'
import { DEFAULT_GAS_LIMITS } from '#operator/app/config.ts'
import { SimulatedChain } from '#test/support/adapters/simulated-chain.ts'
import { partialMock } from '#test/support/mock.ts'
import { createTempDir } from '#test/support/operator/signer.ts'

const gwei = (amount: number): bigint => parseUnits(String(amount), 'gwei')
const CEILING = gwei(8)
const KEY = `0x${'11'.repeat(32)}`
const TRANSFER = { to: toAddress(`0x${'77'.repeat(20)}`), data: '0x', value: 1n, label: 'transfer' } as const
/** How often a path may ask for the price of gas before its transaction is let into a block. */
const QUOTES = 6

/** Returns the base fee and the suggested tip in gwei, after so many quotes. */
type Market = (quotes: number) => readonly [baseFee: number, tip: number]
const MARKETS: Readonly<Record<string, Market>> = {
  'the tip rises after a first version at the ceiling': (quotes) => [5, quotes === 0 ? 1 : 2],
  'the base fee rises step by step': (quotes) => [1 + 1.5 * quotes, 0.1],
  'the base fee and the tip leap': (quotes) => (quotes < 2 ? [1, 0] : [500, 500]),
  'the client suggests a huge tip': () => [4, 1_000],
}

/** A chain that includes nothing until `QUOTES` quotes were given. It records each version of a transaction. */
async function openChain(t: TestContext, market: Market) {
  const connection = await network.create()
  t.after(() => connection.close())

  const request = connection.provider.request.bind(connection.provider)
  const send = (method: string, ...params: unknown[]) => request({ method, params })
  const versions: string[] = []
  let quotes = 0

  /** Makes a block. It is empty until the quotes are over. */
  async function mine(): Promise<void> {
    const isOver = quotes >= QUOTES
    if (isOver)
      for (const version of versions.toReversed()) await send('eth_sendRawTransaction', version).catch(() => {})
    await send('hardhat_setNextBlockBaseFeePerGas', toQuantity(gwei(isOver ? 1 : market(quotes)[0])))
    await send('evm_mine')
  }

  connection.provider.request = async (args) => {
    if (args.method === 'eth_sendRawTransaction') {
      versions.push(String(args.params))
      return Transaction.from(String(args.params)).hash
    }

    return args.method === 'eth_maxPriorityFeePerGas' ? toQuantity(gwei(market(quotes++)[1])) : request(args)
  }

  const provider = new BrowserProvider(connection.provider, undefined, { cacheTimeout: -1 })
  const wallet = new Wallet(KEY, provider)
  await send('hardhat_setBalance', wallet.address, toQuantity(10n ** 20n))
  await mine()

  const endQuotes = (): void => {
    quotes = QUOTES
  }

  return { connection, wallet, versions, mine, endQuotes }
}

type Chain = Awaited<ReturnType<typeof openChain>>

function createSender(t: TestContext, { connection, wallet }: Chain) {
  const { rpc } = new SimulatedChain(connection, TRANSFER.to)
  const store = openStore(join(createTempDir(t), 'state.sqlite'))
  t.after(() => store.close())

  const budget = new GasBudget({ limits: { ...DEFAULT_GAS_LIMITS, maxGasPrice: CEILING }, store, log: silentLog })
  const options = { rpc, store, budget, log: silentLog, pollMs: 5, bumpAfterMs: 0, bumpAfterBlocks: 1 }
  const signer = {
    address: toAddress(wallet.address),
    signTransaction: async (transaction: object) => (await wallet.signTransaction(transaction)) as `0x${string}`,
  }
  return { rpc, sender: new TransactionSender({ ...options, signer }, t.signal) }
}

type Path = {
  readonly module: string
  /** Whether it replaces a transaction that is not included. Otherwise one version ends the test. */
  readonly replaces: boolean
  readonly run: (chain: Chain, t: TestContext) => Promise<unknown>
}
const PATHS: Readonly<Record<string, Path>> = {
  transact: {
    module: 'lib/ethereum/transactions/transact.ts',
    replaces: true,
    run: ({ wallet }) => transact(wallet, { to: TRANSFER.to }, { maxGasPrice: CEILING, bumpAfterMs: 1, notify() {} }),
  },
  cancel: {
    module: 'lib/ethereum/transactions/stuck.ts',
    replaces: false,
    run: ({ wallet }) => cancel(wallet, 0, CEILING),
  },
  sendCreations: {
    module: 'deploy/send.ts',
    replaces: false,
    run: ({ wallet }) =>
      sendCreations({
        signer: wallet,
        creations: [
          partialMock({ name: 'registry', transaction: { data: '0x00', value: 0n, nonce: 0, gasLimit: 60_000n } }),
        ],
        addresses: partialMock({ registry: getCreateAddress({ from: wallet.address, nonce: 0 }) }),
        maxGasPrice: CEILING,
      }),
  },
  'TransactionSender.send': {
    module: 'lib/contracts/transactions/sender.ts',
    replaces: true,
    run: (chain, t) => createSender(t, chain).sender.send(TRANSFER),
  },
  'TransactionSender.sendAfter': {
    module: 'lib/contracts/transactions/sender.ts',
    replaces: true,
    async run(chain, t) {
      const { rpc, sender } = createSender(t, chain)
      return sender.sendAfter((await rpc.getBlock('latest'))?.hash ?? assert.fail(), TRANSFER, 21_000n)
    },
  },
}

/** The modules that name a signature of a transaction, but choose no fees. */
const WITHOUT_OWN_FEES = [
  // These sign what one of the paths has priced.
  'lib/ethereum/ports/transaction-signer.ts',
  'lib/ethereum/transactions/broadcast.ts',
  'operator/signer/keys/transactions.ts',
  // The user's wallet shows and chooses the fees of the web page, and the test account exists only on a local chain.
  'dapp/src/send.ts',
  'dapp/src/test-account.ts',
  'dapp/src/wallet.ts',
]

describe('no transaction is signed above the ceiling', { concurrency: true }, () => {
  for (const [name, { replaces, run }] of Object.entries(PATHS)) {
    for (const [condition, market] of Object.entries(MARKETS)) {
      it(`by ${name}, if ${condition}`, async (t) => {
        const chain = await openChain(t, market)
        const sending = run(chain, t)
        const isOver = sending.then(
          () => true,
          () => true,
        )

        while (!(await Promise.race([isOver, sleep(20, false)]))) {
          if (chain.versions.length === 0) continue
          if (!replaces) chain.endQuotes()
          await chain.mine()
        }

        await sending

        const prices = chain.versions.map((version) => Transaction.from(version).maxFeePerGas ?? assert.fail())
        assert.ok(prices.length > 0 && prices.every((price) => price <= CEILING), `${prices}`)
      })
    }
  }

  it('is tried with every module that signs transactions', () => {
    const signs = /^(?!\s*(\*|\/\/)).*(\b(signTransaction|sendTransaction)\(|\/broadcast\.ts')/m
    const signers = globSync('{cli,dapp,deploy,lib,operator}/**/*.{ts,tsx}').filter((path) =>
      signs.test(readFileSync(path, 'utf8')),
    )
    const known = new Set([...Object.values(PATHS).map(({ module }) => module), ...WITHOUT_OWN_FEES])
    assert.deepEqual(signers.toSorted(), [...known].toSorted())
  })
})
