import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { InvalidArgumentError } from 'commander'
import type { Address } from '#common/ids.ts'
import { createProofCallBuilder } from '#dapp/server/proof-calls.ts'
import { servePage } from '#dapp/server/serve.ts'
import { describeListenFailure } from '#operator/core/listen-failure.ts'
import { connectTrusted, UNVERIFIED_WARNING } from '../staker/connection.ts'
import type { TestChainFlag } from '../support/flags.ts'
import { createPageLoader } from './loader.ts'

type Flags = TestChainFlag & {
  readonly rpcUrl: string
  readonly beaconUrl?: string
  readonly registry?: Address
  readonly port: number
  readonly write?: string
}

/** Serves the page, or writes it into a directory. */
export async function page(flags: Flags): Promise<void> {
  const { rpcUrl, beaconUrl, port, write } = flags
  const {
    network: { chainId, addresses, provider },
    isVerified,
  } = await connectTrusted(flags, 'leaving')
  const mode = isVerified ? {} : { isLeaveOnly: true }
  if (!isVerified) console.error(`${UNVERIFIED_WARNING} The page offers only withdrawals.`)
  const { registry } = addresses
  provider.destroy()
  const files = createPageLoader()
  if (write !== undefined) {
    const network = { name: 'network.json', content: JSON.stringify({ chainId: Number(chainId), registry, ...mode }) }
    for (const { name, content } of [...(await files()), network]) {
      const path = join(write, name)
      mkdirSync(dirname(path), { recursive: true })
      writeFileSync(path, content)
    }
    return console.log(`The page is in ${write}: put this directory on any web host.`)
  }
  const prover = beaconUrl && {
    buildProofCall: createProofCallBuilder(
      { rpcUrls: [rpcUrl], beaconUrls: [beaconUrl], registry },
      new AbortController().signal,
    ),
  }
  const { url } = await servePage({ files, registry, rpcUrls: [rpcUrl], ...prover, ...mode }, port).catch(
    (cause: unknown) => {
      throw new InvalidArgumentError(
        `cannot serve the page on port ${port}: ${describeListenFailure(cause)}; give another --port`,
      )
    },
  )
  console.log(`The page is at ${url}`)
}
