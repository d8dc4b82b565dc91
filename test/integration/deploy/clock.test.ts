import assert from 'node:assert/strict'
import { it } from 'node:test'
import { JsonRpcProvider } from 'ethers'
import { network } from 'hardhat'
import { getProbeAddress, readClockSource } from '#deploy/clock.ts'
import { formatConstants } from '#deploy/verify/parameters.ts'
import { verifyDeployment } from '#deploy/verify/verify.ts'
import { serveRpc } from '#test/support/chain/rpc-server.ts'
import { deploy } from '#test/support/network/deployment.ts'

it('readClockSource reports each source of the slot, and verifyDeployment detects a foreign probe', async (t) => {
  const connection = await network.create()
  const { addresses, clock, ethereum, networkHelpers, facts, parameters } = await deploy(connection, {})
  const { url, close } = await serveRpc(connection)
  const provider = new JsonRpcProvider(url, undefined, { staticNetwork: true, cacheTimeout: -1 })
  t.after(() => {
    provider.destroy()
    close()
  })

  const faults = async () =>
    (await verifyDeployment(provider, addresses.registry)).contracts.flatMap((contract) => contract.faults)
  assert.deepEqual(await faults(), [])

  const [, unbondingPeriod] =
    formatConstants({ ...facts, ...parameters }, {}).find(([name]) => name === 'unbondingPeriod') ?? []
  assert.equal(unbondingPeriod, '6652800 s (77 days; 17325 epochs at genesis)')

  // An opcode that the chain does not know.
  await networkHelpers.setCode(getProbeAddress(addresses.clock), '0xfe')
  assert.deepEqual(await faults(), ['its probe is not this source’s'])
  assert.equal(await readClockSource(provider, addresses.clock), 'time')

  await ethereum.installSlotProbe(getProbeAddress(addresses.clock))
  assert.equal(await readClockSource(provider, addresses.clock), 'adoptable')

  await clock.adoptSlotNumber()
  assert.equal(await readClockSource(provider, addresses.clock), 'slotNumber')
})
