import { once } from 'node:events'
import { connect } from 'node:net'
import { it } from 'node:test'
import { JsonRpcProvider, parseEther, type Signer } from 'ethers'
import { deriveWallet } from '#devnet/scenario/wallets.ts'
import { until } from '#test/support/adapters/wait.ts'
import { at } from '#test/support/at.ts'
import { OperatorProcess } from '#test/support/processes/operator-process.ts'
import { RunningCluster, STAKER_INDEX } from '#test/support/processes/running-cluster.ts'
import {
  IRegistry__factory,
  Producers__factory,
  StakingPool__factory,
  WindDown__factory,
  WithdrawalQueue__factory,
} from '#typechain/index.ts'

/** Winds the network down in the quickest way, by a request that stays unpaid, and withdraws all bonds. */
async function endNetwork(cluster: RunningCluster, staker: Signer): Promise<void> {
  const { network, operators } = cluster.parts
  const { addresses } = await IRegistry__factory.connect(network.registry, staker).deployment()
  await (await StakingPool__factory.connect(addresses.stakingPool, staker).deposit({ value: parseEther('2') })).wait()
  await (
    await WithdrawalQueue__factory.connect(addresses.withdrawalQueue, staker).requestWithdrawal(parseEther('1'))
  ).wait()

  const windDown = WindDown__factory.connect(addresses.windDown, staker)
  const declaration = await cluster.eventually(() => windDown.declare().catch(() => undefined))
  await declaration.wait()

  const producers = Producers__factory.connect(addresses.producers, staker)
  for (const id of operators.flatMap(({ producerIds }) => producerIds)) await (await producers.withdrawBond(id)).wait()
}

function isListening(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1')
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy())
}

it('an operator without a bond opens its registered port after a wind-down', async (t) => {
  const cluster = new RunningCluster()
  t.after(() => cluster.stop())
  await cluster.start({ producers: [4], pools: 0, slotSeconds: 1, choices: { unpaidAfter: 2n }, start() {} })

  const { chain, network, operators } = cluster.parts
  const provider = new JsonRpcProvider(network.executionUrl, undefined, { pollingInterval: 250, cacheTimeout: -1 })
  t.after(() => provider.destroy())
  await endNetwork(cluster, deriveWallet(chain.mnemonic, STAKER_INDEX).connect(provider))

  // Without --listen, the port comes from the registration.
  const { dataDir, owner, httpPort, p2pPort } = at(operators, 0)
  const keys = ['--data-dir', dataDir, '--password-file', owner.passwordFile]
  const nodes = ['--rpc-url', network.executionUrl, '--beacon-url', network.beaconUrl, '--registry', network.registry]
  const operator = new OperatorProcess({ args: [...keys, ...nodes], httpPort })

  try {
    await until('the operator listens on its registered port', () => isListening(p2pPort))
  } finally {
    await operator.stop()
  }
})
