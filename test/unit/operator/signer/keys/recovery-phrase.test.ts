import assert from 'node:assert/strict'
import { it } from 'node:test'
import { HDNodeWallet } from 'ethers'
import type { Slot } from '#common/ids.ts'
import { parsePhrase } from '#operator/signer/keys/recovery-phrase.ts'
import { newSigner } from '#test/support/operator/signer.ts'

const WORDS = `${'abandon '.repeat(23)}art`

it('a phrase gives the same keys in every release', () => {
  const phrase = parsePhrase(WORDS)
  const at = (path: string) => HDNodeWallet.fromPhrase(WORDS, undefined, path)
  assert.equal(phrase.deriveOperatorAddress(2), at("m/20304'/2'/0'").address.toLowerCase())
  assert.equal(`0x${phrase.derivePeerIdentity(2).toString('hex')}`, at("m/20304'/2'/1'").privateKey)
  assert.equal(`0x${Buffer.from(phrase.password, 'base64url').toString('hex')}`, at("m/20304'/0'/2'").privateKey)
  assert.equal(
    phrase.deriveSecrets(2).signingKey.toHex(),
    '0x4b6c09de4e9e4f51f3bd04ddecae672a4d4f9599244e29937eb4f2fba8563776',
  )
})

it('parsePhrase reads a phrase as it was shown, and no error repeats one of its words', () => {
  const numbered = WORDS.split(' ').map((word, at) => `${at + 1} ${word.toUpperCase()}\n`)
  assert.equal(parsePhrase(numbered.join('')).words, WORDS)

  for (const [text, why] of [
    [WORDS.slice(8), /23 words/],
    [WORDS.replace('art', 'abandom'), /word 24 is not/],
    [WORDS.replace('art', 'abandon'), /checksum is wrong/],
  ] as const) {
    assert.throws(() => parsePhrase(text), { code: 'BAD_PHRASE', message: new RegExp(`^(?!.*abando).*${why.source}`) })
  }
})

it('resume does not report new keys as rolled back, unless peers have seen their heartbeats', async (t) => {
  const { signer } = await newSigner(t)
  assert.deepEqual(
    [-1, 39].map((heartbeat) => signer.resume({ slot: 40 as Slot }, { reserved: 35, heartbeat })),
    [false, true],
  )
})

it('parsePhrase completes words of which only four letters were kept', () => {
  assert.equal(parsePhrase(WORDS.replaceAll('abandon', 'aban')).words, WORDS)
  assert.throws(() => parsePhrase(WORDS.replace('abandon', 'aba')), { code: 'BAD_PHRASE', message: /word 1\b/ })
})
