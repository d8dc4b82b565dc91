import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect as connectPlain, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { connect } from 'node:tls'
import type { PoolId, Slot } from '../../../../../client/ids.ts'
import { toAddress } from '../../../../../ethereum/core/parse.ts'
import { CALLS } from '../../../../../operator/adapters/remote-signer/calls.ts'
import { ENCRYPTION } from '../../../../../operator/adapters/remote-signer/channel.ts'
import { fromText, toText } from '../../../../../operator/adapters/remote-signer/codec.ts'
import { connectSigner, type RemoteSigner } from '../../../../../operator/adapters/remote-signer/connect.ts'
import type { ProducerKeys } from '../../../../../operator/core/ports/keys.ts'
import { verifyEcdsa } from '../../../../../operator/protocol/messages/ecdsa.ts'
import { digestOf, placeOf } from '../../../../../operator/protocol/messages/operator-messages.ts'
import { readAccessKey } from '../../../../../operator/signer/keys/access-key.ts'
import { executionClient } from '../../../../support/adapters/signer-client.ts'
import { attestationRequest } from '../../../../support/duty-messages.ts'
import { poolWith } from '../../../../support/network-state.ts'
import { NETWORK, type SignerProcess, startSigner } from '../../../../support/processes/signer-process.ts'
import { DEPLOYMENT, prepareOf } from '../../../../support/signer-chain.ts'
import { depositedPool, newSigner, rootOf, withCode } from '../../signer/support.ts'

const attestation = (target: number, mark: number) => attestationRequest(0, target, { mark })
const settle = () => new Promise((resolve) => setTimeout(resolve, 10))
let lease = 14
const isClaimed = (remote: RemoteSigner): boolean => {
  try {
    remote.claim(++lease, NETWORK)
    return true
  } catch {
    return false
  }
}
const word = (slot: number, value = 1) => prepareOf(slot, rootOf(value))

it('writes values that JSON does not know, and reads them back', () => {
  const value = { a: 12n, b: new Uint8Array([1, 2]), c: new Map([[1, { d: [null, 'x\n'] }]]), e: [1.5, false] }
  assert.deepEqual(fromText(toText(value)), value)
  const [bytes, nothing] = fromText(toText([Buffer.from([7]), undefined])) as unknown[]
  assert.deepEqual([bytes, nothing], [new Uint8Array([7]), undefined])
  assert.equal(toText(value).includes('\n'), false)
})

it('knows every call of the keys', async (test) => {
  const { signer } = await newSigner(test)
  const namesIn = (part: object): string[] => Object.entries(part).flatMap(([name, value]) => (typeof value === 'function' ? [name] : []))
  const { records, ...parts } = CALLS
  for (const [part, calls] of Object.entries(parts)) {
    const own = namesIn(signer[part as keyof typeof parts]).filter((name) => name !== 'together' && name !== 'learn')
    assert.deepEqual(Object.keys(calls).sort(), own.sort(), part)
  }
  assert.deepEqual([...Object.keys(records), 'close', 'restore', 'signRegistration'].sort(), namesIn(signer).sort())
})

describe('a signer process', () => {
  const folder = mkdtempSync(join(tmpdir(), 'open-pools-remote-'))
  const remotes: RemoteSigner[] = []
  const lost: string[] = []
  let signer: SignerProcess
  let pools = [depositedPool()]
  const client = executionClient(() => pools)

  const connectAs = async (name: string): Promise<RemoteSigner> => {
    const remote = await connectSigner({ ...signer, accessKey: readAccessKey(signer.accessKeyFile) }, { onLost: () => lost.push(name) })
    remotes.push(remote)
    return remote
  }
  const keysOf = ({ producers }: RemoteSigner): ProducerKeys => producers[0] ?? assert.fail('no producer')

  before(async () => {
    await client.start()
    signer = await startSigner(folder, client.url)
  })
  after(async () => {
    for (const remote of remotes) await remote.close()
    signer.child.kill('SIGKILL')
    await client.stop()
    rmSync(folder, { recursive: true })
  })

  it('signs for the process with the newest lease only', async () => {
    const [first, second] = [await connectAs('first'), await connectAs('second')]
    assert.equal(keysOf(first).shares.pools()[0]?.poolId, 1)
    assert.throws(() => keysOf(first).shares.sign(attestation(1, 1)), withCode('FENCED'))
    // Its clock or its chain may be wrong, and everything up to now may count as signed for good.
    const upTo = { slot: 1_000_000 as Slot }
    assert.throws(() => keysOf(first).resume(upTo, { announced: 0, heartbeat: 0 }), withCode('FENCED'))
    assert.throws(() => keysOf(first).noteHeartbeat(upTo.slot), withCode('FENCED'))
    first.claim(10, NETWORK)
    // Pools of another network have the same numbers. Their terms would erase the shares.
    assert.throws(() => second.claim(11, { ...NETWORK, directory: `0x${'22'.repeat(20)}` }), withCode('OTHER_CHAIN'))
    const signature = keysOf(first).shares.sign(attestation(1, 1))
    assert.match(signature, /^0x[0-9a-f]{384}$/)
    assert.throws(() => keysOf(second).operatorKey.sign(word(1)), withCode('FENCED'))
    assert.throws(() => second.claim(10, NETWORK), withCode('FENCED'))
    second.claim(11, NETWORK)
    // The slashing records know what the first process has signed.
    assert.equal(keysOf(second).shares.sign(attestation(1, 1)), signature)
    assert.throws(() => keysOf(second).shares.sign(attestation(1, 2)), withCode('DOUBLE_VOTE'))
    assert.match(keysOf(second).shares.check(attestation(1, 2)) ?? '', /^DOUBLE_VOTE/)
    assert.throws(() => keysOf(first).shares.sign(attestation(2, 1)), withCode('UNREACHABLE'))
    while (lost.length === 0) await settle()
    assert.deepEqual(lost, ['first'])
  })

  it('signs messages, and answers what it said', async () => {
    const remote = await connectAs('third')
    remote.claim(12, NETWORK)
    const { operatorKey, ceremony } = keysOf(remote)
    const signature = operatorKey.together(() => operatorKey.sign(word(2), new Uint8Array([1, 2, 3])))
    await operatorKey.settled()
    assert.ok(verifyEcdsa({ digest: digestOf(word(2)), signature, address: toAddress(operatorKey.address) }))
    assert.throws(() => operatorKey.sign(word(2, 2)), withCode('CONFLICTING_MESSAGE'))
    assert.deepEqual(operatorKey.recall(placeOf(word(2)) ?? assert.fail()), [
      { round: 1, type: 'prepare', digest: digestOf(word(2)), body: new Uint8Array([1, 2, 3]) },
    ])
    const attempt = { chainId: 1n, contract: DEPLOYMENT.addresses.ceremonies, poolId: 2 as PoolId, round: 1, attempt: 1 }
    await assert.rejects(ceremony.begin(attempt), { name: 'RemoteSignerError', code: 'NOT_DRAWN' })
    // A value of a wrong type is no failure of the disk.
    assert.throws(() => operatorKey.sign({ ...word(3), kind: null } as never), withCode('BAD_SHAPE'))
    assert.throws(() => keysOf(remote).shares.sign(attestation(2 ** 53, 1)), withCode('BAD_SHAPE'))
    assert.throws(() => operatorKey.announce({ slot: 'x' as never }), withCode('BAD_SHAPE'))
    assert.match(operatorKey.sign(word(3)), /^0x/)
  })

  it('answers nobody without the access key, and outlives garbage', async () => {
    const stranger = connectSigner({ ...signer, accessKey: new Uint8Array(32) }, { onLost: assert.fail })
    await assert.rejects(stranger, withCode('WRONG_ACCESS_KEY'))
    const unknown = ['{"id":1,"call":"shares.pools","args":[],"producer":7}', '{"id":1,"call":"records.close","args":[],"producer":1}']
    for (const line of ['garbage', '{"id":1}', 'endless '.repeat(3 << 20), ...unknown]) {
      const psk = Buffer.from(readAccessKey(signer.accessKeyFile))
      const socket = connect({
        ...ENCRYPTION,
        ...signer,
        checkServerIdentity: () => undefined,
        pskCallback: () => ({ psk, identity: 'x' }),
      })
      socket.on('error', () => undefined)
      await once(socket, 'data')
      socket.write(`${line}\n`)
      const [answer] = await Promise.race([once(socket, 'data'), once(socket, 'close')]).catch(() => [])
      if (unknown.includes(line)) assert.match(String(answer), /^\{"id":1,"failure":\{"code":"BAD_REQUEST"/)
      else assert.ok(!(answer instanceof Uint8Array))
      socket.destroy()
    }
    assert.equal((await connectAs('fourth')).producers.length, 1)
  })

  it('lets processes in while strangers hold connections open', async (test) => {
    const strangers = new Set<Socket>()
    let refused = 0
    const hold = (): void => {
      const socket = connectPlain(signer).on('error', () => undefined)
      strangers.add(socket)
      socket.once('close', () => {
        refused++
        if (strangers.delete(socket)) hold()
      })
    }
    for (let held = 0; held < 80; held++) hold()
    test.after(() => {
      const all = [...strangers]
      strangers.clear()
      for (const socket of all) socket.destroy()
    })
    while (refused === 0) await settle()
    assert.equal((await connectAs('another')).producers.length, 1)
  })

  it('forgets a lease whose number is years ahead when its process is gone', async () => {
    const [wrong, next] = [await connectAs('wrong'), await connectAs('next')]
    wrong.claim(Number.MAX_SAFE_INTEGER, NETWORK)
    assert.throws(() => next.claim(14, NETWORK), withCode('FENCED'))
    await wrong.close()
    while (!isClaimed(next)) await settle()
    assert.match(keysOf(next).operatorKey.sign(word(4)), /^0x/)
  })

  it('tells a process that stands by which shares there are now', async () => {
    const [working, standby] = [await connectAs('working'), await connectAs('standby')]
    while (!isClaimed(working)) await settle()
    assert.equal(keysOf(standby).shares.pools().length, 1)
    pools = [poolWith({ stage: 'closed' })]
    await keysOf(working).shares.look()
    assert.deepEqual(
      [working, standby].map((one) => keysOf(one).shares.pools()),
      [[], []],
    )
  })

  it('is given up when it hangs', async () => {
    const { producers } = await connectAs('fifth')
    signer.child.kill('SIGSTOP')
    assert.throws(() => producers[0]?.isClockJumpSettled(), withCode('UNREACHABLE'))
    while (!lost.includes('fifth')) await settle()
  })
})
