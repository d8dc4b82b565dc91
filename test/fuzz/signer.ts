import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:tls'
import { Worker } from 'node:worker_threads'
import { CALLS } from '#operator/adapters/remote-signer/calls.ts'
import { ENCRYPTION } from '#operator/adapters/remote-signer/channel.ts'
import { encodeLine } from '#operator/adapters/remote-signer/codec.ts'
import { connectSigner } from '#operator/adapters/remote-signer/connect.ts'
import type { DutyToSign } from '#operator/ports/signer.ts'
import { readAccessKey } from '#operator/signer/keys/access-key.ts'
import { filledRoot } from '#test/support/operator/signer.ts'
import { DOMAIN } from '#test/support/simulation/deposit/chain.ts'
import { attestationRequest, blockRequest, getRequestRoot, randaoRequest } from '../support/duty-messages.ts'
import { NETWORK, startSigner } from '../support/processes/signer-process.ts'
import { createPrepare } from '../support/signer-chain.ts'
import { createTempDir, waitForClose } from './resources.ts'
import { type Target, toVerdict } from './target.ts'

const NAMES = Object.entries(CALLS).flatMap(([part, calls]) => Object.keys(calls).map((call) => `${part}.${call}`))
const CONTEXT = {
  chainId: 1n,
  contract: `0x${'11'.repeat(20)}`,
  poolId: 2,
  drawId: 1,
  attempt: 0,
  size: 4,
  threshold: 3,
  self: 1,
}
const encodeCall = (call: string, ...args: readonly unknown[]) => ({ id: 1, producer: 1, call, args })
const SIGNED = encodeCall('shares.sign', attestationRequest(1, 2))
const DOUBLE = encodeCall('shares.sign', attestationRequest(1, 2, { mark: 2 }))
const REQUESTS = [
  SIGNED,
  DOUBLE,
  encodeCall('shares.sign', blockRequest(64)),
  encodeCall('shares.sign', randaoRequest(2)),
  encodeCall('operatorKey.sign', createPrepare(64, filledRoot(1)), Uint8Array.of(1, 2, 3)),
  encodeCall('operatorKey.reserveSlots', { slot: 64, vote: { sourceEpoch: 1, targetEpoch: 2 } }),
  encodeCall('transactionSigner.signTransaction', {
    ...DOMAIN,
    nonce: 0,
    to: DOMAIN.pools,
    data: '0x',
    value: 0n,
    gasLimit: 1n,
    maxFeePerGas: 1n,
    maxPriorityFeePerGas: 1n,
  }),
  encodeCall('shares.sync'),
  encodeCall('shares.signDeposit', {
    poolId: 1,
    drawId: 0,
    parentHash: filledRoot(1),
    depositRoot: filledRoot(2),
    amount: 32_000_000_000n,
  }),
  encodeCall('ceremony.join', CONTEXT),
  { id: 1, call: 'claim', args: [1, NETWORK] },
]
const plain = (value: unknown): unknown => JSON.parse(encodeLine(value))

const requests: Target = {
  name: 'signer: requests',
  async open(after) {
    const { child, host, port, accessKeyFile } = await startSigner(createTempDir(after))
    const ended = once(child, 'close')
    after(() => child.kill('SIGKILL') && ended)

    const psk = readAccessKey(accessKeyFile)
    let lease = 1

    /** Sends a line on a new connection. Returns all answers but that of the claim. Undefined if the signer has not got the line. */
    const ask = async (line: Uint8Array | string, hasLease = true): Promise<string | undefined> => {
      const socket = connect({
        ...ENCRYPTION,
        host,
        port,
        checkServerIdentity: () => undefined,
        pskCallback: () => ({ psk, identity: 'x' }),
      })
      let received = ''
      const first = { id: 2, call: hasLease ? 'claim' : 'none', args: [++lease, NETWORK] }
      socket.setEncoding('utf8')

      const greeted = once(socket, 'data').catch(() => undefined)
      const ended = waitForClose(socket.setTimeout(60_000, () => socket.destroy(new Error('silent'))))
      await Promise.race([greeted, ended])
      socket.write(`${encodeLine(first)}\n`)
      socket.on('data', (text: string) => {
        if (!received.includes('\n') && text.includes('\n'))
          socket.write(Buffer.concat([Buffer.from(line), Buffer.from('\n')]))
        received += text
        if (received.split('\n').length > 2) socket.end()
      })
      await ended
      assert.notEqual(socket.errored?.message, 'silent', `the signer does not answer ${line}`)
      assert.equal(child.exitCode ?? child.signalCode, null, 'the signer process has ended')
      return received.includes('\n') ? received.slice(received.indexOf('\n') + 1) : undefined
    }

    return async ({ random, json }) => {
      if (random === undefined) {
        const isSigned = /"result":"0x[\da-f]{384}"/.test((await ask(encodeLine(SIGNED))) ?? '')
        return isSigned && (await ask(encodeLine(DOUBLE)))?.includes('DOUBLE_VOTE') ? 'read' : 'refused'
      }

      // Each call gets the arguments of the others too.
      const request = { ...random.pick(REQUESTS), ...(random.chance(0.3) ? { call: random.pick(NAMES) } : {}) }
      // Most lines keep their beginning, so that the mutated arguments reach the keys.
      const prefix = encodeLine({ ...request, args: 0 }).slice(0, -2)
      const line = random.chance(0.3) ? json(plain(request)) : Buffer.from(`${prefix}${json(plain(request.args))}}`)
      const hasLease = random.chance(0.8)
      const answer = await ask(line, hasLease)
      if (answer === undefined) return 'lost'
      assert.doesNotMatch(answer, /CANNOT_WRITE|PROTECTION_LOST/, `the signer gives up after ${line}`)
      if (/"result":"0x/.test(answer)) assert.ok(hasLease, `the signer signs without a lease: ${line}`)

      if (/"result":"0x/.test(answer) && line.includes(SIGNED.call)) {
        const [duty] = JSON.parse(String(line).split('\n')[0] ?? '').args as [DutyToSign]
        const isRival = duty.message?.type === 'attestation' && duty.message.data.target.epoch === 2
        assert.ok(
          !isRival || getRequestRoot(duty) === getRequestRoot(attestationRequest(1, 2)),
          `the signer attests twice: ${line}`,
        )
      }

      return answer.includes('"result"') ? 'read' : 'refused'
    }
  },
}

const ANSWERS = [
  {
    result: [
      { poolId: 1, chainId: 1n, body: Uint8Array.of(1, 2), shares: new Map([[1, filledRoot(1)]]), none: undefined },
    ],
  },
  { failure: { code: 'DOUBLE_VOTE', message: 'another attestation was signed' } },
] as const

const answers: Target = {
  name: 'signer: answers',
  async open(after) {
    const accessKey = new Uint8Array(32).fill(1)
    const thread = new Worker(new URL('./echo-signer.ts', import.meta.url), { workerData: accessKey })
    after(() => thread.terminate())

    const [port] = await once(thread, 'message')
    const remote = await connectSigner({ host: '127.0.0.1', port, accessKey }, { onLost() {} })
    after(() => remote.close())

    const { join } = remote.producers[0]?.ceremony ?? assert.fail('no producer')

    return async ({ random, json }) => {
      const call: (answer: never) => unknown = join

      try {
        return (await call(json(plain(random?.pick(ANSWERS) ?? ANSWERS[0])) as never)) === 'lost' ? 'lost' : 'read'
      } catch (error) {
        const verdict = toVerdict(error)
        assert.equal(typeof (error as { readonly code: unknown }).code, 'string', 'an error has no code')
        return verdict
      }
    }
  },
}

export const SIGNER: readonly Target[] = [requests, answers]
