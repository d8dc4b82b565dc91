// Tells the page every lie that applies to the requests of each action. The page polls, so its requests have no fixed
// order, and only those for the deployment are falsified one at a time.
import { testPage } from '#test/support/lying-node/page.ts'

testPage(({ kind, turn }) => turn === undefined || kind === 'eth_call deployment')
