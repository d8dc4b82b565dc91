import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { testNames } from './support/test-names.ts'
import { commentLinesOf, commentsOf, messagesOf, proseOf } from './support/texts.ts'

/** Longest line that holds nothing but a comment. */
const LONGEST = 100

/** Habits that make sentences hard to read (CONTRIBUTING.md). */
const HABITS: readonly (readonly [habit: RegExp, advice: string])[] = [
  [/\bself\b/i, 'name the subject instead of "self": "this node", "the member"'],
  [/(?<!(?:thing|body|one|what|where|ever|all) )\belse\b(?! \{)/i, 'write "otherwise" instead of "else"'],
  [/(?:^|[.!?:] |@\w+ )who\b[^.!?]*(?:[.!]|$)/i, 'name the subject instead of "who"'],
  [/(?<!, )\bwhoever\b/i, 'name the subject instead of "whoever"'],
  [/\banew\b/, 'write "again" instead of "anew"'],
  [/(?:^|[.!?:] |@\w+ )(?:Of|Whose|In which|Where it)\b/, 'begin the sentence with its subject'],
]

const faultsOf = (text: string): readonly string[] => HABITS.flatMap(([habit, advice]) => (habit.test(text) ? [advice] : []))

const SOURCES = ['bench', 'client', 'contracts', 'dapp', 'deploy', 'devnet', 'operator', 'scripts', 'cli', 'kit', 'ethereum', 'upkeep']

for (const folder of SOURCES) {
  test(`sentences in ${folder}/ follow the rules`, () => {
    const faults = globSync(`${folder}/**/*.{ts,tsx,sol,mjs}`)
      .sort()
      .flatMap((path) => {
        const source = readFileSync(path, 'utf8')
        const long = commentLinesOf(source).filter(({ text }) => text.length > LONGEST)
        return [
          ...long.map(({ at }) => `${path}:${at}: the comment is longer than ${LONGEST} characters`),
          ...[...commentsOf(source), ...messagesOf(source)].flatMap(({ at, text }) =>
            faultsOf(text).map((advice) => `${path}:${at}: ${advice}: ${text}`),
          ),
        ]
      })
    assert.deepEqual(faults, [])
  })
}

test('comments and names of tests follow the rules', () => {
  const comments = globSync('test/**/*.{ts,sol}').flatMap((path) =>
    commentsOf(readFileSync(path, 'utf8')).map(({ at, text }) => ({ place: `${path}:${at}`, text })),
  )
  // Attacks have numbers (docs/attacks.md). The sentence begins after them.
  const names = testNames().map(({ file, name }) => ({ place: file, text: name.replace(/^(?:A\d+ )+/, '') }))
  const faults = [...comments, ...names].flatMap(({ place, text }) => faultsOf(text).map((advice) => `${place}: ${advice}: ${text}`))
  assert.deepEqual(faults, [])
})

test('sentences of the documents follow the rules', () => {
  const pages = ['README.md', 'CONTRIBUTING.md', 'SECURITY.md', 'CHANGELOG.md', ...globSync('{docs/**,kit,examples}/*.md')]
  const faults = pages.flatMap((path) =>
    proseOf(readFileSync(path, 'utf8')).flatMap(({ at, text }) => faultsOf(text).map((advice) => `${path}:${at}: ${advice}: ${text}`)),
  )
  assert.deepEqual(faults, [])
})
