import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { BrowserProvider } from 'ethers'
import { getInterface } from '#client/abi/contracts.ts'
import { explainError } from '#client/messages/refusals.ts'
import { isRefusedUnsigned, WALLET_ERROR } from '#client/messages/wallet-errors.ts'
import { toRefusedError } from '#rpc/revert.ts'

const INTERNAL = 'Internal JSON-RPC error.'
const refusal = { code: -32_000, message: 'nonce too high' }
const wrap = (data: unknown) => ({ code: -32_603, message: INTERNAL, data })

/** Returns what ethers throws if its provider rejects a request with `error`. */
async function throwThroughEthers(error: unknown, method = 'eth_sendTransaction'): Promise<unknown> {
  const provider = new BrowserProvider({ request: () => Promise.reject(error) }, 1, { staticNetwork: true })
  return provider
    .send(method, [{}])
    .then(
      () => assert.fail(),
      (thrown: unknown) => thrown,
    )
    .finally(() => provider.destroy())
}

describe('explainError', () => {
  for (const [place, error] of Object.entries({
    'the error itself': refusal,
    data: wrap(refusal),
    'data, as text': wrap(refusal.message),
    'data.cause': wrap({ cause: refusal }),
    'data.originalError': wrap({ originalError: refusal }),
    'a second wrapper': wrap({ originalError: wrap(refusal) }),
    'the data of a rejected transaction': { ...wrap(refusal), code: -32_003 },
    'the error itself, which has other text as data': { ...refusal, data: 'request 7' },
  })) {
    it(`shows the node’s reason from ${place}`, () => assert.match(explainError(error), /nonce too high/))

    for (const method of ['eth_estimateGas', 'eth_sendTransaction']) {
      it(`shows the node’s reason from ${place}, if ethers has wrapped the error of ${method}`, async () => {
        assert.match(explainError(await throwThroughEthers(error, method)), /nonce too high/)
      })
    }
  }

  const revertData = getInterface('stakingPool').encodeErrorResult('DepositTooSmall', [10n ** 16n, 1n])
  const revert = { code: 3, message: 'execution reverted', data: revertData }

  for (const [place, error] of Object.entries({
    'the error itself': revert,
    data: wrap(revert),
    'data.originalError': wrap({ originalError: revert }),
  })) {
    it(`decodes a custom error in ${place}, with or without ethers`, async () => {
      assert.equal(explainError(error), 'The minimum deposit is 0.01 ETH.')
      assert.equal(explainError(await throwThroughEthers(error)), 'The minimum deposit is 0.01 ETH.')
    })
  }

  for (const [name, code] of Object.entries(WALLET_ERROR)) {
    const error = { code, message: 'No.' }

    if (code > 0) {
      it(`explains a wallet’s ${name} in the same way with and without ethers`, async () => {
        assert.equal(explainError(await throwThroughEthers(error)), explainError(error))
      })
    } else {
      it(`does not blame a wallet for the code ${code} from ethers, which may be a node’s`, async () => {
        assert.doesNotMatch(explainError(await throwThroughEthers(error)), /wallet/)
      })

      it(`does not blame a wallet for the code ${code} from Hardhat’s provider`, () => {
        const thrown = Object.assign(new Error('request timed out'), { name: 'ProviderError', code })

        assert.doesNotMatch(explainError(thrown), /wallet/)
      })
    }
  }

  it('explains the limit of an EIP-7702 account inside a wallet’s error', () => {
    const limit = { code: -32_000, message: 'in-flight transaction limit reached for delegated accounts' }

    assert.match(explainError(wrap(limit)), /only one pending transaction/)
  })

  it('tells a user to open a wallet that has a pending request', () => {
    assert.match(explainError({ code: WALLET_ERROR.requestPending }), /already waiting in your wallet/)
  })

  it('does not believe a node that says that the user has declined', async () => {
    const lie = { code: WALLET_ERROR.userRejected, message: 'User rejected the request.' }

    assert.equal(explainError(toRefusedError('eth_sendRawTransaction', lie)), lie.message)
    assert.equal(explainError(await throwThroughEthers(wrap(lie))), lie.message)
  })

  for (const data of [null, '', '0x1234', { message: '' }, { originalError: {} }]) {
    it(`keeps the wallet’s message if its data is ${JSON.stringify(data)}`, () =>
      assert.equal(explainError(wrap(data)), INTERNAL))
  }

  for (const inner of ['UNKNOWN_ERROR (0x6511)', INTERNAL]) {
    it(`keeps the wallet’s own advice if the error inside says "${inner}"`, () => {
      const error = { code: -32_603, message: 'Unlock your device', data: { cause: { message: inner } } }

      assert.match(explainError(error), /^Unlock your device/)
    })
  }

  it('returns if an error contains itself', () => {
    const error = wrap(undefined)
    error.data = error

    assert.equal(explainError(error), INTERNAL)
  })

  it('does not let the node’s reason count as proof that nothing was sent', () => {
    const error = wrap({ code: 4001, message: 'User rejected the request.' })

    assert.equal(isRefusedUnsigned(error), false)
    assert.doesNotMatch(explainError(error), /Nothing was sent/)
  })
})
