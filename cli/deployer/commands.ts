import type { Command, Option } from 'commander'
import { DEPLOY_TARGETS } from '#deploy/networks.ts'
import { parsePath } from '../support/arguments.ts'
import { command, lazyAction, payerFlags } from '../support/command.ts'
import { beaconUrl, flag, json, registry, rpcUrl, testChain } from '../support/flags.ts'

const NODES = '--rpc-url http://127.0.0.1:8545 --beacon-url http://127.0.0.1:5052'

const parametersFile = (): Option =>
  flag('--parameters <file>', 'your own parameter set, in the format of the files in deploy/parameters').argParser(
    parsePath,
  )

export const deployCommand = (): Command =>
  command('deploy', {
    summary: 'deploy the contracts of a new network',
    description: [
      'Deploys all Open Pools contracts.',
      '',
      'The contracts are immutable: no one can change their code or parameters afterwards.',
      'The chain’s constants (genesis, presets, the deposit contract) are read from the beacon node.',
      'The other parameters come from deploy/parameters, or from your own file.',
      '',
      'Send nothing else from the deploying account while this runs.',
      'The contract addresses are derived from its nonces, so it cannot be a Safe.',
    ],
    flags: [
      flag('--network <name>', 'parameter set; hoodi uses testnet.json').choices(Object.keys(DEPLOY_TARGETS)),
      parametersFile().conflicts(['network']),
      flag(
        '--standard-json <file>',
        'where to write the compiler’s standard JSON input, for Sourcify and Etherscan; constructor-arguments.json is written next to it',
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
      'Prints a deployment’s contracts and parameters, and compares them with this source code.',
      '',
      'Each contract must have been created from this source’s init code, with the arguments derived from the registry.',
      'Its code must match the compiled code, apart from immutables.',
      '',
      'The chain constants (deposit contract, genesis and presets) must match the beacon node’s.',
      'The other parameters must match a set in deploy/parameters, which the output names, or the file passed to --parameters.',
      '',
      'If anything differs, the command lists it and exits with status 1. No key is needed.',
    ],
    flags: [rpcUrl(), beaconUrl(), registry(), parametersFile(), json()],
    example: [`openpools verify ${NODES} --registry 0x…`],
  }).action(lazyAction(async () => (await import('./verify.ts')).verify))
