import { readFileSync } from 'node:fs'
import { toModelNetwork } from '#client/economics/network.ts'
import { getErrorMessage } from '#common/errors.ts'
import { parseParameters, readParameters } from '#deploy/parameters.ts'
import { parseFlags, refuse } from '../support/flags.ts'
import { PAGE } from './page.ts'
import { terminalTables } from './tables.ts'

const HELP = `What a producer earns, what a slashing costs, and how hard it is to capture a cluster.

  npm run tool -- economics                                what the shipped parameters of mainnet lead to
  npm run tool -- economics --parameters my.json        what other parameters would lead to

To try other parameters, copy deploy/parameters/mainnet.json, change a number and name the copy.
The assumptions stand in lib/client/economics/assumptions.ts and gas.ts, the sources in ${PAGE}.
`
const { values } = parseFlags({
  name: 'economics',
  help: HELP,
  options: { parameters: { type: 'string' } },
})

console.log(
  terminalTables(
    toModelNetwork(values.parameters === undefined ? readParameters('mainnet') : loadParameters(values.parameters)),
  ),
)

function loadParameters(path: string) {
  try {
    return parseParameters(JSON.parse(readFileSync(path, 'utf8')), path)
  } catch (error) {
    return refuse('economics', `--parameters: ${getErrorMessage(error)}`)
  }
}
