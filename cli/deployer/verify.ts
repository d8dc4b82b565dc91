import { alignColumns } from '#common/text.ts'
import { connectChain } from '#deploy/chain.ts'
import { describeClockSource, readClockSource } from '#deploy/clock.ts'
import { DeployError } from '#deploy/errors.ts'
import { assertParametersFitChain, listNetworksFor, readParameters, readParametersFile } from '#deploy/parameters.ts'
import { type Differences, findDifferences } from '#deploy/verify/differences.ts'
import { formatConstants } from '#deploy/verify/parameters.ts'
import { type Verification, type VerifiedContract, verifyDeployment } from '#deploy/verify/verify.ts'
import { printResult } from '../support/print.ts'

type Flags = {
  readonly rpcUrl: string
  readonly beaconUrl: string
  readonly registry: string
  readonly parameters?: string
  readonly json?: true
}

/** Prints a deployment, and compares it with this source. */
export async function verify(flags: Flags): Promise<void> {
  const customSets =
    flags.parameters === undefined ? undefined : new Map([[flags.parameters, readParametersFile(flags.parameters)]])
  const { provider, chain } = await connectChain(flags)

  try {
    const verification = await verifyDeployment(provider, flags.registry)
    const { chainId } = verification
    for (const parameters of customSets?.values() ?? []) assertParametersFitChain(parameters, chainId)

    const networks = listNetworksFor(chain, chainId)
    const sets = customSets ?? new Map(networks.map((network) => [network, readParameters(network)]))
    const differences = findDifferences({ ...verification.chain, ...verification.parameters }, { chain, sets })
    const faults = [...verification.contracts.flatMap(listContractFaults), ...listParameterFaults(differences)]
    const origin =
      customSets === undefined
        ? ''
        : ': a custom set, not one of this project’s. Trust it only as far as you trust that file’s author'
    const verdict = `This is what this source deploys on this chain, with the parameters of ${differences.network}${origin}.`
    const clock = verification.contracts.find(({ name }) => name === 'clock')?.address ?? ''
    // Only a verified clock contract is queried: an unknown one could return anything.
    const clockSource = faults.length === 0 ? await readClockSource(provider, clock) : undefined
    printResult('verify', flags, {
      text: [
        ...formatReport(verification, differences),
        ...(clockSource === undefined ? [] : ['', describeClockSource(clockSource, clock), verdict]),
      ],
      data: { ...verification, differences, clockSource },
    })
    if (faults.length > 0)
      throw new DeployError('NOT_VERIFIED', `this is not what this source deploys: ${faults.join('; ')}`)
  } finally {
    provider.destroy()
  }
}

const listContractFaults = ({ name, faults }: VerifiedContract): readonly string[] =>
  faults.map((fault) => `${name}: ${fault}`)

function listParameterFaults({ network, expected }: Differences): readonly string[] {
  const names = Object.keys(expected)
  return names.length === 0
    ? []
    : [`parameters that are neither the chain’s nor those of ${network}: ${names.join(', ')}`]
}

function formatReport(
  { contracts, chain, parameters, chainId, deploymentBlock, origin }: Verification,
  { network, expected }: Differences,
): readonly string[] {
  const rows = contracts.map(({ name, address, codeHash, faults }) => [
    name,
    address,
    codeHash,
    faults.length === 0 ? 'as compiled' : faults.join('; '),
  ])
  const preposition = Object.keys(expected).length === 0 ? 'with' : 'with others than'
  return [
    `chain ${chainId}, deployed at block ${deploymentBlock} ${preposition} the parameters of ${network}`,
    ...(origin === undefined ? [] : [`created by ${origin.creator}, starting at nonce ${origin.nonce}`]),
    '',
    ...alignColumns([['contract', 'address', 'code hash', ''], ...rows]),
    '',
    ...alignColumns(formatConstants({ ...chain, ...parameters }, expected)),
  ]
}
