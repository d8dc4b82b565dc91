import type { BlockView } from '#client/network.ts'
import { describeLaunch, getLaunch } from '#client/reads/launch.ts'
import type { Contracts } from '#contracts/ports.ts'

/**
 * Returns a function that reads what the network waits for before its first validator. From then on it returns
 * undefined, and asks the execution client nothing more. The function throws `ChainError` or `ClientError`.
 * @param now Returns milliseconds since 1970.
 */
export function createLaunchReader(
  contracts: Pick<Contracts, 'read' | 'parameters'>,
  now: () => number,
): () => Promise<string | undefined> {
  const read = ((contract, method, ...args) => contracts.read({ contract, method, args } as never)) as BlockView['read']
  let isOver = false

  return async () => {
    const [{ minProducers }, time] = [contracts.parameters, now() / 1_000]
    const launch = isOver ? undefined : await getLaunch({ read }, minProducers, time)
    isOver = launch === undefined
    return launch && describeLaunch(launch, minProducers, time)
  }
}
