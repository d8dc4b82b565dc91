// The actions that send ETH, sign a permit and approve a token. test/long has all actions, and all lies.
import { testPage } from '#test/support/lying-node/page.ts'

testPage(
  ({ name, kind }) => kind === undefined && ['a thief’s addresses', 'a revert'].includes(name),
  ['stake', 'wrap', 'lockCdt'],
)
