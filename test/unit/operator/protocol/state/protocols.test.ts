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
    const registered = [`${ADDRESS}#2,4@20`, `${ADDRESS}#3,4@10`]
    assert.deepEqual(
      [9, 10, 19, 20].map((at) => getClusterProtocol(registered, epoch(at), 5)),
      [2, 2, 2, 4],
    )
    assert.equal(getClusterProtocol(registered, epoch(20), 3), 3)
    assert.equal(getClusterProtocol([...registered, ADDRESS], epoch(20), 5), 2)
  })

  it('getClusterProtocol assumes the oldest version for a malformed suffix', () => {
    for (const text of ['0,3@1', '2,3', '2,3@', '-2,3@3', '2,300@3', '2,3@3 ', 'x', '']) {
      assert.equal(getClusterProtocol([`${ADDRESS}#${text}`], epoch(50), 5), 2, text)
    }
  })

  it('getClusterProtocol does not fall back to version 1 for a member that announces it', () => {
    assert.equal(getClusterProtocol([ADDRESS, `${ADDRESS}#1,1@0`], epoch(50)), 2)
  })

  it('withProtocolVersion announces an upgrade with notice, and a downgrade at once', () => {
    const announced = withProtocolVersion(ADDRESS, epoch(100), 3)
    assert.equal(announced, `${ADDRESS}#2,3@${100 + NOTICE_EPOCHS}`)
    assert.equal(withProtocolVersion(announced, epoch(101), 3), announced, 'once is enough')
    for (const at of [101, 200]) {
      const reverted = withProtocolVersion(announced, epoch(at), 2)
      assert.equal(getClusterProtocol([reverted], epoch(at), 5), 2)
      assert.equal(getClusterProtocol([reverted], epoch(at + 1_000), 5), 2)
    }
    assert.equal(withProtocolVersion(ADDRESS, epoch(100), 2), ADDRESS, 'nothing to say')
    assert.equal(stripProtocolVersion(announced), ADDRESS)
  })
})
