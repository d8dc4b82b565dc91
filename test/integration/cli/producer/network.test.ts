// Each test starts from keys without `network.json`, as a recovery phrase gives them, and without a `state.sqlite` beside them.
import assert from 'node:assert/strict'
import { cpSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, it, type TestContext } from 'node:test'
import { buildRegistrationTransactions, register } from '#cli/producer/register/register.ts'
import { createKeys } from '#cli/producer/shared/keys.ts'
import { toAddress } from '#common/parse.ts'
import { openSigners } from '#operator/app/signer/open-signers.ts'
import { backUp } from '#operator/signer/backup.ts'
import { bindKeysToNetwork, type KeysNetwork, readKeysNetwork } from '#operator/signer/network.ts'
import { type ActiveNetwork, ETH, startActiveNetwork } from '#test/support/browser/active-network.ts'
import { startMainnet } from '#test/support/operator/commands.ts'
import { createPasswordFolder } from '#test/support/passwords.ts'
import { openpools } from '#test/support/processes/operator-process.ts'

describe('the network of the keys', () => {
  const password = 'correct horse battery'
  const { folder, passwordFile } = createPasswordFolder(password)
  const registered = join(folder, 'registered')
  let chain: ActiveNetwork
  let network: KeysNetwork
  const getSettings = () => ({ passwordFile, rpcUrl: chain.rpcUrl, registry: toAddress(chain.addresses.registry) })

  const copyKeys = (name: string): string => {
    cpSync(registered, join(folder, name), { recursive: true })
    return join(folder, name)
  }

  const createNewKeys = async (name: string): Promise<string> => {
    await createKeys({ dataDir: join(folder, name), passwordFile, count: 1, lightKdf: true })
    return join(folder, name)
  }

  const startSigner = async (t: TestContext, dataDir: string, onBound = () => undefined) => {
    const options = { ...getSettings(), dataDir, rpcUrls: [chain.rpcUrl] }
    const { producers, admit } = await openSigners(options, (_, close) => t.after(close), onBound)
    return { admit, sync: async () => producers.get(1)?.shares.sync() }
  }

  before(async () => {
    chain = await startActiveNetwork()

    const keyFile = join(folder, 'wallet')
    writeFileSync(keyFile, (await chain.createUser(100n * ETH)).privateKey)

    const request = { ...getSettings(), dataDir: await createNewKeys('registered'), wallet: { keyFile } }
    await register(
      request,
      async () => undefined,
      () => undefined,
    )
    network = readKeysNetwork(registered) ?? assert.fail('register has not stored the network')
    rmSync(join(registered, 'signer', 'network.json'))
  })
  after(() => {
    chain?.close()
    rmSync(folder, { recursive: true })
  })

  /** Runs the command, because this process has loaded Lodestar before it could choose a preset. */
  const restore = (dataDir: string, beaconUrl: string, ...extraArgs: readonly string[]) => {
    const nodes = ['--rpc-url', chain.rpcUrl, '--registry', chain.addresses.registry, '--beacon-url', beaconUrl]
    return openpools([
      'restore',
      '--yes',
      '--data-dir',
      dataDir,
      '--password-file',
      passwordFile,
      ...nodes,
      ...extraArgs,
    ])
  }

  it('restore finds it by the registration, for a backup that does not name it', async (t) => {
    const from = join(folder, 'backup')
    const dataDir = join(folder, 'restored')
    await backUp({ from: registered, to: from })

    const refused = await restore(dataDir, (await startMainnet(t)).beaconUrl, '--from', from)
    assert.match(refused.stderr, /belong to the chain 31337, not 1: check --beacon-url/)

    const { status, stderr } = await restore(dataDir, (await startMainnet(t, network)).beaconUrl, '--from', from)
    assert.equal(status, 0, stderr)
    assert.deepEqual(readKeysNetwork(dataDir), network)
  })

  it('restore refuses if all nodes agree, but the keys are not registered there', async (t) => {
    const { stderr } = await restore(await createNewKeys('stranger'), (await startMainnet(t, network)).beaconUrl)
    assert.match(stderr, /do not name their network yet, and are not registered in/)
  })

  it('register refuses keys that name another one', async () => {
    const named = await createNewKeys('named')
    await bindKeysToNetwork([named], { ...network, genesisTime: 1 })

    const request = { ...getSettings(), dataDir: named, owner: network.registry }
    await assert.rejects(buildRegistrationTransactions(request), { code: 'OTHER_CHAIN' })
  })

  it('the signer stores it once an operator of the same chain has claimed the keys', async (t) => {
    const dataDir = copyKeys('upgraded')
    const onBound = t.mock.fn(() => undefined)
    const { admit, sync } = await startSigner(t, dataDir, onBound)
    await sync()
    assert.equal(readKeysNetwork(dataDir), undefined)

    admit(network)
    await sync()
    await sync()
    assert.deepEqual(readKeysNetwork(dataDir), network)
    assert.equal(onBound.mock.callCount(), 1)
    assert.throws(() => admit({ ...network, chainId: '1' }), { code: 'OTHER_CHAIN' })
  })

  it('the signer follows no other one, even with new records', async (t) => {
    const otherChain = copyKeys('other-chain')
    await bindKeysToNetwork([otherChain], { ...network, genesisTime: 1 })
    await assert.rejects((await startSigner(t, otherChain)).sync(), { code: 'OTHER_CHAIN' })

    const otherRegistry = copyKeys('other-registry')
    await bindKeysToNetwork([otherRegistry], { ...network, registry: toAddress(`0x${'22'.repeat(20)}`) })
    await assert.rejects(startSigner(t, otherRegistry), { code: 'OTHER_CHAIN' })
  })
})
