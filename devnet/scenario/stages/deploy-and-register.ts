import { createPageLoader } from '#cli/page/loader.ts'
import { createProofCallBuilder } from '#dapp/server/proof-calls.ts'
import { servePage } from '#dapp/server/serve.ts'
import { deployNetwork } from '#deploy/deploy.ts'
import { choosePort } from '#devnet/ports.ts'
import type { Deployment, OnEthereum, Stage } from '../context.ts'
import { connectContracts } from '../contracts.ts'
import { registerOperator } from '../operators.ts'
import { formatAddressLines, formatNetworkExportLine } from '../report/addresses.ts'
import { mapWithProgress, until } from '../wait.ts'
import { BalanceProofWatch } from '../watch/balance-proof-watch.ts'
import { createRotationPrinter } from '../watch/rotations.ts'

/** Deploys the contracts, serves the web page, and registers all producers with their bonds. */
export const deployAndRegisterStage: Stage<OnEthereum, Deployment> = {
  name: 'contracts deploy, block producers bond',
  timeoutSeconds: 120,
  async run(context, signal) {
    const { chain, clients, deployer, provider, screen, slotSeconds } = context
    await until(async () => ((await provider.getBlockNumber()) > 0 ? true : undefined), signal)
    screen.status('deploying')

    const { addresses, contracts: deployed } = await deployNetwork({
      signer: deployer,
      chain,
      parameters: context.profile.parameters,
    })
    const contracts = connectContracts(addresses, provider)
    const { registry } = addresses
    const sources = { addresses, rpcUrls: [clients.rpcUrl], beaconUrls: [clients.beaconUrl] }
    // Not the stage's `signal`: that aborts when this stage ends, and the page must prove balances afterwards too.
    const pageClosed = new AbortController()
    const pageSource = {
      ...sources,
      chainId: (await provider.getNetwork()).chainId,
      files: createPageLoader(),
      buildProofCall: createProofCallBuilder(sources, pageClosed.signal),
    }
    const page = await servePage(pageSource, await choosePort(context.ports.page))
    context.atEnd(() => {
      pageClosed.abort()
      page.close()
    })

    const network = { executionUrl: clients.rpcUrl, beaconUrl: clients.beaconUrl, registry, pageUrl: page.url }
    const details = [...formatAddressLines(network)]
    if (context.testKeyFile !== undefined) details.push(formatNetworkExportLine(network, context.testKeyFile))

    const balanceProofs = new BalanceProofWatch({
      beacon: context.beacon,
      provider,
      contracts,
      genesisTime: Number(chain.genesisTime),
      slotSeconds,
    })
    context.heads.onHead((head) => balanceProofs.catchUp(head))
    context.heads.onHead(createRotationPrinter(provider, contracts, (line) => screen.note(line)))
    await mapWithProgress({
      items: context.operators,
      concurrency: context.operators.length,
      work: (operator) => registerOperator(operator, network, context.processes),
      onProgress: (done) => screen.status(`operators registered: ${done} of ${context.operators.length}`),
    })
    context.operators.sort((a, b) => a.producerId - b.producerId)

    const gas = deployed.reduce((sum, { gasUsed }) => sum + gasUsed, 0n)
    const producers = context.operators.flatMap(({ producerIds }) => producerIds)
    const summary = `${deployed.length} contracts (${gas.toLocaleString('en-US')} gas), ${producers.length} producers have bonded`
    return { added: { network, contracts, balanceProofs }, summary, details }
  },
}
