import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch } from '#common/ids.ts'
import {
  getClusterProtocol,
  NOTICE_EPOCHS,
  stripProtocolVersion,
  withProtocolVersion,
} from '#operator/protocol/state/protocols.ts'

const ADDRESS = '/ip4/203.0.113.7/tcp/9000/p2p/12D3Koo#proof'
const epoch = (value: number): Epoch => value as Epoch

describe('protocol versions', () => {
  it('getClusterProtocol returns the newest version that all members and this release support in the epoch', () => {
    const registered = [`${ADDRESS}#3,5@20`, `${ADDRESS}#4,5@10`]
    assert.deepEqual(
      [9, 10, 19, 20].map((at) => getClusterProtocol(registered, epoch(at), 6)),
      [3, 3, 3, 5],
    )
    assert.equal(getClusterProtocol(registered, epoch(20), 4), 4)
    assert.equal(getClusterProtocol([...registered, ADDRESS], epoch(20), 6), 3)
  })

  it('getClusterProtocol assumes the oldest version for a malformed suffix', () => {
    for (const text of ['0,4@1', '3,4', '3,4@', '-3,4@3', '3,300@3', '3,4@3 ', 'x', '']) {
      assert.equal(getClusterProtocol([`${ADDRESS}#${text}`], epoch(50), 6), 3, text)
    }
  })

  it('getClusterProtocol does not fall back to version 2 for a member that announces it', () => {
    assert.equal(getClusterProtocol([ADDRESS, `${ADDRESS}#2,2@0`], epoch(50)), 3)
  })

  it('withProtocolVersion announces an upgrade with notice, and a downgrade at once', () => {
    const announced = withProtocolVersion(ADDRESS, epoch(100), 4)
    assert.equal(announced, `${ADDRESS}#3,4@${100 + NOTICE_EPOCHS}`)
    assert.equal(withProtocolVersion(announced, epoch(101), 4), announced, 'once is enough')

    for (const at of [101, 200]) {
      const reverted = withProtocolVersion(announced, epoch(at), 3)
      assert.equal(getClusterProtocol([reverted], epoch(at), 6), 3)
      assert.equal(getClusterProtocol([reverted], epoch(at + 1_000), 6), 3)
    }

    assert.equal(withProtocolVersion(ADDRESS, epoch(100), 3), ADDRESS, 'nothing to say')
    assert.equal(stripProtocolVersion(announced), ADDRESS)
  })
})
