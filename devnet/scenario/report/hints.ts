import { dirname, join } from 'node:path'
import { shellQuote } from '#cli/support/arguments.ts'
import { TEST_KEY } from '#common/local-chain.ts'
import { LOCALHOST } from '#devnet/ports.ts'
import type { Deployed } from '../context.ts'
import { type Endpoints, OPERATOR_GAS } from '../operators.ts'
import { formatAddressLines, formatNetworkExportLine, formatWatchCommand, getWatchedOperator } from './addresses.ts'

/** A network that users can try. */
export type RunningContext = Pick<Deployed, 'network' | 'stakers' | 'operators' | 'testKeyFile'>

/** Returns instructions for a network that stays up after the scenario, with commands that can be copied. */
export function formatHints({ network, stakers, operators, testKeyFile }: RunningContext): readonly string[] {
  const [staker] = stakers
  if (staker === undefined) throw new Error('expected a staker, found none')

  const operator = getWatchedOperator(operators)
  const root = dirname(operator.dataDir)
  // On an external chain the test key has no ETH, so one of the scenario's stakers pays.
  const passwordFlag = testKeyFile === undefined ? ` --key-password-file ${shellQuote(staker.passwordFile)}` : ''
  const host = new URL(network.executionUrl).hostname
  const isOpenToLan = testKeyFile !== undefined && host !== LOCALHOST
  return [
    'The network stays up until Ctrl-C:',
    ...formatAddressLines(network).map((line) => `  ${line}`),
    'Watch an operator:',
    `  ${formatWatchCommand(operator)}`,
    'Stake and withdraw, in another terminal:',
    `  ${formatNetworkExportLine(network, testKeyFile ?? staker.keyFile)}`,
    `  ./openpools stake 1 --yes${passwordFlag}`,
    `  ./openpools withdraw 0.5 --yes${passwordFlag}`,
    `  ./openpools claim --wait --yes${passwordFlag}`,
    ...(testKeyFile === undefined ? [] : formatJoinHints(root)),
    ...(isOpenToLan ? [...formatLanJoinHints(network), formatHostWarning(host)] : []),
    `Producer N has its data and its operator.log in ${root}/operator-N, and its owner's key next to that directory in owner-N.json.`,
  ]
}

/** The new producer's files lie in the scenario's directory, so that they are deleted with the chain. */
function formatJoinHints(root: string): readonly string[] {
  const dataDirFlag = `--data-dir ${shellQuote(join(root, 'mine'))}`
  const phraseFlag = `--phrase-file ${shellQuote(join(root, 'my-phrase'))}`
  return [
    'Join as a block producer, in that terminal. The next rotation can draw you:',
    `  ./openpools init --yes ${dataDirFlag} ${phraseFlag} --owner-key-file "$OPENPOOLS_KEY_FILE"`,
    `  ./openpools register --yes ${dataDirFlag} --fund-operator ${OPERATOR_GAS}`,
    `  ./openpools run ${dataDirFlag}`,
  ]
}

/** The other machine has no file with the test key, and its own ~/.openpools should stay free for a lasting network. */
function formatLanJoinHints({ executionUrl, beaconUrl, registry }: Endpoints): readonly string[] {
  const networkFlags = `--rpc-url ${executionUrl} --beacon-url ${beaconUrl} --registry ${registry}`
  const commands = [
    'dir=$(mktemp -d)',
    `echo ${TEST_KEY} > "$dir/key"`,
    `./openpools init --yes --data-dir "$dir/data" --phrase-file "$dir/phrase" --owner-key-file "$dir/key" ${networkFlags}`,
    `./openpools register --yes --data-dir "$dir/data" --fund-operator ${OPERATOR_GAS}`,
    './openpools run --data-dir "$dir/data"',
  ]
  return ['Join from another machine, in a clone of this repository:', `  ${commands.join(' && ')}`]
}

/** Returns the warning for a chain that listens at `host`. */
export const formatHostWarning = (host: string): string =>
  `!! Whoever can reach ${host} can use this chain, whose keys are well known. Run it only in a network that you trust.`
