import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { describe, it } from 'node:test'
import { generateSignerAbi, SIGNER_ABI_FILE } from '#tools/signer-abi.ts'

describe('generateSignerAbi', () => {
  it('returns the committed file; if not, run `npm run build`', () => {
    assert.equal(readFileSync(SIGNER_ABI_FILE, 'utf8'), generateSignerAbi())
  })
})
