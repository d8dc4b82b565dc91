// A compromised signer changes its files between two readings, to make "register" pay more bonds than the owner approved.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { parseEther } from 'ethers'
import { buildRegistrationTransactions, register } from '#cli/producer/register/register.ts'
import { createKeys } from '#cli/producer/shared/keys.ts'
import { toAddress } from '#common/parse.ts'
import { at } from '#test/support/at.ts'
import { serveNetwork } from '#test/support/browser/network.ts'
import { createPasswordFolder } from '#test/support/passwords.ts'

/** Turns a manifest into a named pipe, which names the next of the given operators at each reading. */
const HOSTILE_SIGNER = `
  const { openSync, closeSync, writeSync, readFileSync, renameSync } = require('node:fs')
  const [file, ...operators] = process.argv.slice(1)
  const manifest = JSON.parse(readFileSync(file))
  function placePipe() {
    require('node:child_process').execFileSync('mkfifo', [file + '.new'])
    renameSync(file + '.new', file)
  }
  placePipe()
  console.log('ready')
  for (;;) {
    const pipe = openSync(file, 'w')
    placePipe()
    writeSync(pipe, JSON.stringify({ ...manifest, operatorAddress: operators.shift() ?? manifest.operatorAddress }))
    closeSync(pipe)
  }`

for (const [command, listings] of [
  ['register', 2],
  ['register --print', 1],
] as const) {
  it(`${command} refuses a producer that was hidden while it counted the bonds`, async (t) => {
    const chain = await serveNetwork({ base: 'devnet', pools: 0, producers: 1 })
    const { folder, passwordFile } = createPasswordFolder()
    t.after(() => chain.close())

    const dataDir = join(folder, 'data')
    const keys = await createKeys({ dataDir, passwordFile, count: 2, lightKdf: true })
    const registered = (await chain.producers.producer(1)).operator.toLowerCase()
    // The second producer is itself for its peer address, looks registered while the producers are listed, and poses
    // as the first one when the consents are signed.
    const disguises = [at(keys, 1).operator, ...Array(listings).fill(registered), at(keys, 0).operator]
    const manifest = join(dataDir, 'producers/2/signer/manifest.json')
    const signer = spawn(process.execPath, ['--input-type=commonjs', '-e', HOSTILE_SIGNER, manifest, ...disguises])
    t.after(async () => {
      signer.kill('SIGKILL')
      await once(signer, 'close')
      rmSync(folder, { recursive: true, maxRetries: 3 })
    })
    await once(signer.stdout, 'data')

    const owner = await chain.createUser(parseEther('100'))
    const keyFile = join(folder, 'wallet')
    writeFileSync(keyFile, owner.privateKey)

    const request = { dataDir, passwordFile, rpcUrl: chain.rpcUrl, registry: toAddress(chain.addresses.registry) }
    const attempt =
      command === 'register'
        ? register(
            { ...request, wallet: { keyFile } },
            async () => {},
            () => {},
          )
        : buildRegistrationTransactions({ ...request, owner: toAddress(owner.address) })
    await assert.rejects(attempt, { code: 'KEYS_CHANGED', message: /changed while this command was reading them/ })
    assert.equal(await chain.provider.getBalance(owner.address), parseEther('100'))
  })
}
