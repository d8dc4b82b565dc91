import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { concat, hexlify, parseEther } from 'ethers'
import { computeThreshold } from '#client/rules/cluster.ts'
import type { MemberIndex } from '#common/ids.ts'
import { toPoolId, toProducerId, toPublicKey } from '#common/parse.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import { getProducerDir } from '#operator/app/producer-dirs.ts'
import { deriveKey } from '#operator/signer/keys/keystore.ts'
import { parsePhrase } from '#operator/signer/keys/recovery-phrase.ts'
import { openShareStore } from '#operator/signer/keys/share-store.ts'
import { FILES, readManifest, SIGNER_DIR } from '#operator/signer/open.ts'
import { at } from '../at.ts'
import { compressed } from '../contracts/deposits.ts'
import { newKey } from '../contracts/signatures.ts'
import type { Network } from '../network/network.ts'
import { toScalar, toSecretKey } from '../network/signing.ts'
import { evaluateBigInt } from '../operator/bls.ts'
import { scryptCost } from '../operator/signer.ts'
import { openpools } from '../processes/operator-process.ts'
import { randomWallet } from '../randomness.ts'
import type { ScriptedChain } from './scripted-chain.ts'

export type User = Awaited<ReturnType<typeof createUser>>
export type Producer = Awaited<ReturnType<typeof registerProducers>>
type Setting = { readonly net: Network; readonly chain: ScriptedChain; readonly folder: string }

/** Creates a person with 1,000 ETH, a key file and a home directory, who runs the real commands. */
export async function createUser({ net, chain, folder }: Setting, name: string) {
  const wallet = randomWallet()
  const home = join(folder, name)
  const keyFile = join(home, 'wallet.key')
  mkdirSync(home, { recursive: true })
  writeFileSync(keyFile, wallet.privateKey, { mode: 0o600 })
  await net.networkHelpers.setBalance(wallet.address, parseEther('1000'))

  const network = { OPENPOOLS_RPC_URL: chain.rpcUrl, OPENPOOLS_REGISTRY: net.addresses.registry }
  const env: Record<string, string> = { ...chain.env, ...network, HOME: home, OPENPOOLS_KEY_FILE: keyFile }

  /** Runs a command line without its "openpools". `text` has both outputs, with single spaces. */
  async function run(line: string) {
    const ended = await openpools(line.split(' '), env)
    const text = `${ended.stderr} ${ended.stdout}`.replace(/\s+/g, ' ')
    if (process.env.SHOW_COMMANDS) console.log(`[${name}] openpools ${line}\n${ended.stderr}${ended.stdout}`)
    return { ...ended, text }
  }

  async function succeed(line: string): Promise<string> {
    const { status, text } = await run(line)
    assert.equal(status, 0, text)
    return text
  }

  return { wallet, address: wallet.address, home, keyFile, env, run, succeed }
}

/** Sets up an operator's data directory with `init` and `register`, and gives the test its producers' keys too. */
export async function registerProducers(setting: Setting, name: string, count: number) {
  const { net } = setting
  const user = await createUser(setting, name)
  const phraseFile = join(user.home, 'phrase')
  const [httpPort = 0, peerPort] = await reserveFreePorts({ host: '127.0.0.1', count: 2 })
  const settings = `--http-port ${httpPort} --address /ip4/127.0.0.1/tcp/${peerPort} --owner-key-file ${user.keyFile}`
  await user.succeed(`init --yes --light-kdf --count ${count} --phrase-file ${phraseFile} ${settings}`)
  await user.succeed('register --yes --fund-operator 1')

  const phrase = parsePhrase(readFileSync(phraseFile, 'utf8'))
  /** The directory of each producer, by its id. */
  const dirs = new Map<bigint, string>()

  for (let number = 1; number <= count; number++) {
    const { operatorKey, signingKey: key } = phrase.deriveSecrets(number)
    const operator = phrase.deriveOperatorAddress(number)
    const id = await net.producers.getProducerId(operator)
    net.members[Number(id) - 1] = { id, owner: user.address, operator, operatorKey: hexlify(operatorKey), key }
    dirs.set(id, getProducerDir(join(user.home, '.openpools'), number))
  }

  return { ...user, httpPort, dirs, password: phrase.password, operator: phrase.deriveOperatorAddress(1) }
}

/** Takes a pool into the entry queue, and puts its key's shares into the data directories as a DKG would. */
export async function makePoolWithShares(net: Network, producers: readonly Producer[]): Promise<number> {
  const poolId = await net.requestPool()
  await net.draw()

  const { drawId, members } = await net.clusters.getCeremony(poolId)
  const polynomial = Array.from({ length: computeThreshold(members.length) }, () => toScalar(newKey()))
  const evaluate = (x: number) => toSecretKey(evaluateBigInt(polynomial, BigInt(x)))
  const publicShares = members.map((_, index) => toPublicKey(compressed(evaluate(index + 1))))
  const args = await net.buildDkgArgs(poolId, { groupSecret: evaluate(0), publicShares: concat(publicShares) })
  await net.ceremonies.completeDkg(...args)
  await net.deposit(poolId)

  const cluster = {
    poolId: toPoolId(poolId),
    drawId: Number(drawId),
    attempt: Number(args[2].attempt),
    members: members.map((id) => toProducerId(Number(id))),
    groupKey: toPublicKey(compressed(evaluate(0))),
    publicShares,
  }

  for (const [index, id] of members.entries()) {
    const { dirs, password } = at(
      producers.filter((producer) => producer.dirs.has(id)),
      0,
    )
    const signerDir = join(dirs.get(id) ?? '', SIGNER_DIR)
    const store = await openShareStore({
      directory: join(signerDir, FILES.shares),
      password,
      derivedKey: await deriveKey(password, scryptCost),
      databaseId: readManifest(signerDir).databaseId,
    })
    const info = { ...cluster, memberIndex: (index + 1) as MemberIndex }
    await store.add({ info, origin: 'generated', secret: evaluate(index + 1) })
  }

  return poolId
}
