// The contracts are frozen, so that an audit of them stays valid (CONTRIBUTING.md). `npm test` checks separately that
// the bindings have the code that today's sources compile to.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { it } from 'node:test'
import { keccak256, sha256 } from 'ethers'
import { listInitCodes } from '#deploy/plan.ts'

it('the creation code of every deployed contract has its frozen hash', () => {
  assert.deepEqual(
    Object.fromEntries(listInitCodes().map(({ name, code }) => [name, keccak256(code)])),
    JSON.parse(readFileSync('contracts/frozen-hashes.json', 'utf8')),
    'The code of a contract has changed, which needs a new deployment and a new audit. See CONTRIBUTING.md.',
  )
})

it('the page for auditors has the hash of mainnet’s parameters', () => {
  const hash = sha256(readFileSync('deploy/parameters/mainnet.json')).slice(2)

  assert.ok(readFileSync('docs/audit.md', 'utf8').includes(hash), `mainnet.json now has the hash ${hash}`)
})
