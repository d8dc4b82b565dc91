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

const OLDEST_VERSION = 3

/** Returns a registered address whose suffix announces version `before` until epoch `from`, and then version `after`. */
const announce = ({ before, after, from }: Record<'before' | 'after' | 'from', number>): string =>
  `${ADDRESS}#${before},${after}@${from}`

describe('getClusterProtocol', () => {
  /** The newest version of the release that runs the test's member. */
  const NEWEST = 6
  const members = [announce({ before: 3, after: 5, from: 20 }), announce({ before: 4, after: 5, from: 10 })]

  for (const { now, version } of [
    { now: 9, version: 3 },
    { now: 10, version: 3 },
    { now: 19, version: 3 },
    { now: 20, version: 5 },
  ]) {
    it(`returns version ${version} in epoch ${now}, if the last member upgrades from 3 to 5 in epoch 20`, () => {
      assert.equal(getClusterProtocol(members, epoch(now), NEWEST), version)
    })
  }

  it('returns this release’s newest version if all members announce a newer one', () => {
    const newestOfThisRelease = 4

    assert.equal(getClusterProtocol(members, epoch(20), newestOfThisRelease), newestOfThisRelease)
  })

  it('returns the oldest version if one member announces none', () => {
    assert.equal(getClusterProtocol([...members, ADDRESS], epoch(20), NEWEST), OLDEST_VERSION)
  })

  for (const suffix of ['0,4@1', '3,4', '3,4@', '-3,4@3', '3,300@3', '3,4@3 ', 'x', '']) {
    it(`returns the oldest version if a member’s address has the malformed suffix "${suffix}"`, () => {
      assert.equal(getClusterProtocol([`${ADDRESS}#${suffix}`], epoch(50), NEWEST), OLDEST_VERSION)
    })
  }

  it('does not go below the oldest version for a member that announces version 2', () => {
    const outdated = announce({ before: 2, after: 2, from: 0 })

    assert.equal(getClusterProtocol([ADDRESS, outdated], epoch(50)), OLDEST_VERSION)
  })
})

describe('withProtocolVersion', () => {
  const upgrading = announce({ before: 3, after: 4, from: 100 + NOTICE_EPOCHS })

  it('announces an upgrade to version 4 for the end of the notice period', () => {
    assert.equal(withProtocolVersion(ADDRESS, epoch(100), 4), upgrading)
  })

  it('does not change an upgrade that is already announced', () => {
    assert.equal(withProtocolVersion(upgrading, epoch(101), 4), upgrading)
  })

  for (const [when, now] of Object.entries({ before: 101, after: 200 })) {
    it(`downgrades to version 3 immediately and for good, ${when} the upgrade to 4 has taken effect`, () => {
      const downgraded = withProtocolVersion(upgrading, epoch(now), 3)

      const getVersionIn = (at: number) => getClusterProtocol([downgraded], epoch(at), 4)
      assert.equal(getVersionIn(now), 3)
      assert.equal(getVersionIn(now + 1_000), 3)
    })
  }

  it('adds no suffix for the oldest version', () => {
    assert.equal(withProtocolVersion(ADDRESS, epoch(100), OLDEST_VERSION), ADDRESS)
  })
})

it('stripProtocolVersion returns an address without its announcement', () => {
  assert.equal(stripProtocolVersion(announce({ before: 3, after: 4, from: 108 })), ADDRESS)
})
