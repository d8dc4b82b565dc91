import { Command, type Option } from 'commander'
import { connectChain } from '../../deploy/chain.ts'
import { deployNetwork } from '../../deploy/deploy.ts'
import { DeployError } from '../../deploy/errors.ts'
import {
  NETWORKS,
  type NetworkName,
  networksOn,
  type ProtocolParameters,
  readParameters,
  readParametersFile,
} from '../../deploy/parameters.ts'
import type { ChainFacts } from '../../deploy/plan.ts'
import { openWallet } from '../../ethereum/keys/wallet.ts'
import { untilNoneWaits } from '../../ethereum/transactions/stuck.ts'
import { parsePath } from '../support/arguments.ts'
import { beaconUrl, flag, rpcUrl, walletKeyFile, walletPasswordFile } from '../support/flags.ts'
import { configureOutput } from '../support/run-program.ts'

type Flags = {
  readonly rpcUrl: string
  readonly beaconUrl: string
  readonly keyFile: string
  readonly passwordFile?: string
  readonly network?: NetworkName
  readonly parameters?: string
}

export const parametersFile = (): Option =>
  flag('--parameters <file>', 'set of parameters of your own: a file like those in deploy/parameters').argParser(parsePath)

/** `deploy`: deploys all contracts. */
export function deployProgram(): Command {
  return configureOutput(new Command('deploy'))
    .description(
      [
        'Deploys all Open Pools contracts and prints their addresses as one JSON object on stdout; progress goes to stderr.',
        'Nobody can change anything afterwards: the parameters are fixed for ever. What the chain itself fixes (genesis, presets,',
        'the deposit contract) is read from the beacon node. The rest is a set of deploy/parameters, or a set of your own.',
        'The account that pays must send nothing else meanwhile.',
        '',
        '"deploy verify" checks what stands there: whether every contract is this source’s, with which parameters.',
        'Each flag can be an environment variable instead: --rpc-url is OPENPOOLS_RPC_URL, and so on.',
      ].join('\n'),
    )
    .addOption(rpcUrl())
    .addOption(beaconUrl())
    .addOption(walletKeyFile().makeOptionMandatory())
    .addOption(walletPasswordFile())
    .addOption(flag('--network <name>', 'set of parameters').choices(NETWORKS))
    .addOption(parametersFile().conflicts(['network']))
    .addHelpText(
      'after',
      [
        '',
        'Examples:',
        '  deploy --rpc-url http://127.0.0.1:8545 --beacon-url http://127.0.0.1:5052 --network mainnet \\',
        '    --key-file deployer.json --password-file deployer.password',
        '  deploy verify --rpc-url http://127.0.0.1:8545 --beacon-url http://127.0.0.1:5052 --directory 0x…',
      ].join('\n'),
    )
    .action(deploy)
}

async function deploy(flags: Flags): Promise<void> {
  const parameters = chosenParameters(flags)
  const account = openWallet(flags)
  const { provider, chain } = await connectChain(flags)
  try {
    if (flags.network !== undefined) assertSuits(flags.network, chain)
    const { chainId } = await provider.getNetwork()
    const signer = account.connect(provider)
    await untilNoneWaits(signer)
    const { addresses, contracts } = await deployNetwork({
      signer,
      chain,
      parameters,
      onSending: ({ directory }) => {
        console.error(`the directory will be ${directory}; if this ends early, "deploy verify" tells whether all contracts stand`)
        console.error(`chain ${chainId}, parameters of ${flags.network ?? flags.parameters}; ${account.address} pays`)
      },
      onDeployed: ({ name, address, gasUsed }) => console.error(`${name} ${address} (${gasUsed} gas)`),
    })
    const gas = contracts.reduce((sum, { gasUsed }) => sum + gasUsed, 0n)
    console.error(
      `total ${gas} gas; the directory, ${addresses.directory}, is all that others need to know; to publish it, see docs/network.md`,
    )
    console.log(JSON.stringify(addresses, null, 2))
  } finally {
    provider.destroy()
  }
}

/** Reads the parameters before anything is asked of a client. */
function chosenParameters({ network, parameters }: Flags): ProtocolParameters {
  if (parameters !== undefined) return readParametersFile(parameters)
  if (network !== undefined) return readParameters(network)
  throw new DeployError('BAD_ARGUMENT', "required option '--network <name>' or '--parameters <file>' not specified")
}

function assertSuits(network: NetworkName, chain: ChainFacts): void {
  const suited = networksOn(chain)
  if (suited.includes(network)) return
  const message = `--network ${network} is not for a chain with epochs of ${chain.slotsPerEpoch} slots`
  throw new DeployError('BAD_ARGUMENT', `${message}: expected ${suited.join(' or ')}, or --parameters with a set of your own`, { network })
}
