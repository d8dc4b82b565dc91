import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import fc from 'fast-check'
import { readParameters } from '../../../deploy/parameters.ts'
import { USUAL } from '../../../scripts/economics/assumptions.ts'
import { networkOf } from '../../../scripts/economics/network.ts'
import { PEERS, peerReturn } from '../../../scripts/economics/peers.ts'
import { fullLeverage, poolsOf, returnOf, slowLeverage } from '../../../scripts/economics/producer.ts'

const mainnet = networkOf(readParameters('mainnet'))
const full = fullLeverage(mainnet)

const anyLeverage = fc.double({ min: 0.5, max: full, noNaN: true })
const anyRewards = fc.double({ min: 0.02, max: 0.05, noNaN: true })
const anyGasPrice = fc.double({ min: 0.1, max: 20, noNaN: true })

describe('a producer’s return', () => {
  it('passes the bar: at least 2 % with 10 stakers’ ETH for each bonded ETH', () => {
    assert.ok(returnOf(mainnet, { bond: mainnet.bond, leverage: 10 }, USUAL) >= 0.02)
  })

  it('passes the bar: more than at every peer that is open to all, when the network is full', () => {
    for (let bond = mainnet.bond; bond <= 200; bond += 0.5) {
      const here = returnOf(mainnet, { bond, leverage: full }, USUAL)
      for (const peer of PEERS.filter(({ open }) => open)) {
        assert.ok(here > (peerReturn(peer, bond, USUAL) ?? 0), `${peer.name} pays more on ${bond} ETH`)
      }
    }
  })

  it('is a part of the fee on all ETH behind the bond, when gas is free', () => {
    const pay = 96 * 0.99 * 0.03 * 0.1 * 0.8 * 0.98
    const paid = returnOf(mainnet, { bond: 4, leverage: 23 }, { rewards: 0.03, gasPrice: 0 }) * 4
    assert.ok(Math.abs(paid - pay) < 1e-12)
  })

  it('rises with stakers’ ETH and rewards, and falls with the price of gas', () => {
    fc.assert(
      fc.property(anyLeverage, anyRewards, anyGasPrice, (leverage, rewards, gasPrice) => {
        const at = (more: object) => returnOf(mainnet, { bond: 4, leverage, ...more }, { rewards, gasPrice, ...more })
        assert.ok(at({ rewards: rewards * 1.01 }) > at({}))
        assert.ok(at({ gasPrice: gasPrice * 1.01 }) < at({}))
        // With dear gas, the first pools cost more than they bring.
        if (gasPrice <= 2) assert.ok(at({ leverage: leverage * 1.01 }) > at({}))
      }),
    )
  })

  it('does not depend on how many bonds one person has', () => {
    const at = (bond: number) => returnOf(mainnet, { bond, leverage: 10 }, USUAL)
    assert.ok(Math.abs(at(40) - at(4)) < 1e-12)
  })
})

describe('pools that are filled slowly', () => {
  it('are as many as the protocol’s rule gives, one by one', () => {
    const producers = 10_000
    const most = (producers * mainnet.meanSeats) / mainnet.clusterSize
    let ether = 0
    for (let pools = 0; pools < most; pools++) {
      // Each takes at least the part of a full pool that the taken seats are of all seats.
      ether += Math.max(31, (mainnet.poolMax * pools) / most)
      const modelled = poolsOf(mainnet, ether / producers) * producers
      if (pools > most / 4) assert.ok(Math.abs(modelled / (pools + 1) - 1) < 0.04, `${pools + 1} pools, modelled ${modelled}`)
    }
    const leverage = ether / producers / mainnet.bond - 1
    assert.ok(Math.abs(leverage - slowLeverage(mainnet)) < 0.1)
  })
})
