import type { Command, Option } from 'commander'
import { DEPLOY_TARGETS } from '#deploy/networks.ts'
import { parsePath } from '../support/arguments.ts'
import { command, lazyAction, payerFlags } from '../support/command.ts'
import { beaconUrl, flag, json, registry, rpcUrl, testChain } from '../support/flags.ts'

const NODES = '--rpc-url http://127.0.0.1:8545 --beacon-url http://127.0.0.1:5052'

const parametersFile = (): Option =>
  flag('--parameters <file>', 'set of parameters of your own: a file like those in deploy/parameters').argParser(
    parsePath,
  )

export const deployCommand = (): Command =>
  command('deploy', {
    summary: 'deploy the contracts of a new network',
    description: [
      'Deploys all Open Pools contracts. They are immutable: nobody can change the code or the parameters afterwards. The chain’s',
      'constants (genesis, presets, the deposit contract) are read from the beacon node. The rest comes from deploy/parameters, or from your own file.',
      'The deploying account must send nothing else meanwhile. The contracts’ addresses are derived from its nonces, so it cannot be a Safe.',
    ],
    flags: [
      flag('--network <name>', 'set of parameters; hoodi takes those of testnet.json').choices(
        Object.keys(DEPLOY_TARGETS),
      ),
      parametersFile().conflicts(['network']),
      flag(
        '--standard-json <file>',
        'where to write the compiler’s standard JSON input, for Sourcify and Etherscan; constructor-arguments.json goes beside it',
      )
        .argParser(parsePath)
        .default('standard-input.json'),
      rpcUrl(),
      beaconUrl(),
      testChain(),
      ...payerFlags(),
    ],
    example: [
      `openpools deploy --network hoodi ${NODES} \\`,
      '  --key-file deployer.json --key-password-file deployer.password',
    ],
  }).action(lazyAction(async () => (await import('./deploy.ts')).deploy))

export const verifyCommand = (): Command =>
  command('verify', {
    summary: 'check that a deployment matches this source code',
    description: [
      'Prints every contract of a deployment and its parameters, and compares them with this source code. Each contract must',
      'have been created by this source’s init code, with the arguments that follow from the registry. Its code must be the',
      'compiled one, apart from immutables. Its chain constants must match the beacon node’s: the deposit contract, genesis',
      'and presets. The other parameters must be a set of deploy/parameters, which is named, or the set of --parameters.',
      'If anything differs, it says what and exits with status 1. Needs no key.',
    ],
    flags: [rpcUrl(), beaconUrl(), registry(), parametersFile(), json()],
    example: [`openpools verify ${NODES} --registry 0x…`],
  }).action(lazyAction(async () => (await import('./verify.ts')).verify))
