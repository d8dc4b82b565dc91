import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch } from '../../../../../client/ids.ts'
import {
  getClusterProtocol,
  NOTICE_EPOCHS,
  stripProtocolVersion,
  withProtocolVersion,
} from '../../../../../operator/protocol/state/protocols.ts'

const ADDRESS = '/ip4/203.0.113.7/tcp/9000/p2p/12D3Koo#proof'
const epoch = (value: number): Epoch => value as Epoch

describe('protocol versions', () => {
  it('getClusterProtocol returns the newest version that all members and this release support in the epoch', () => {
    const registered = [`${ADDRESS}#1,3@20`, `${ADDRESS}#2,3@10`]
    assert.deepEqual(
      [9, 10, 19, 20].map((at) => getClusterProtocol(registered, epoch(at), 5)),
      [1, 1, 1, 3],
    )
    assert.equal(getClusterProtocol(registered, epoch(20), 2), 2)
    assert.equal(getClusterProtocol([...registered, ADDRESS], epoch(20), 5), 1)
  })

  it('getClusterProtocol assumes version 1 for a malformed suffix', () => {
    for (const text of ['0,2@1', '1,2', '1,2@', '-1,2@3', '1,200@3', '1,2@3 ', 'x', '']) {
      assert.equal(getClusterProtocol([`${ADDRESS}#${text}`], epoch(50), 5), 1, text)
    }
  })

  it('withProtocolVersion announces an upgrade with notice, and a downgrade at once', () => {
    const announced = withProtocolVersion(ADDRESS, epoch(100), 2)
    assert.equal(announced, `${ADDRESS}#1,2@${100 + NOTICE_EPOCHS}`)
    assert.equal(withProtocolVersion(announced, epoch(101), 2), announced, 'once is enough')
    for (const at of [101, 200]) {
      const back = withProtocolVersion(announced, epoch(at), 1)
      assert.equal(getClusterProtocol([back], epoch(at), 5), 1)
      assert.equal(getClusterProtocol([back], epoch(at + 1_000), 5), 1)
    }
    assert.equal(withProtocolVersion(ADDRESS, epoch(100), 1), ADDRESS, 'nothing to say')
    assert.equal(stripProtocolVersion(announced), ADDRESS)
  })
})
