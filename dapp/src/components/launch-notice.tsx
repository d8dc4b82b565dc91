import { useChainRead } from '../chain-read.ts'

/** Seconds of chain time between two reads. Until enough producers have checked in, each reads all of them. */
const MIN_INTERVAL = 24

/** Says what a new network waits for. Shows nothing once it has had a validator. */
export function LaunchNotice() {
  const text = useChainRead(async ({ parameters }, view, { time }) => {
    // It brings the readers of pools and producers along, for which the first screen should not wait.
    const { describeLaunch, getLaunch } = await import('#client/reads/launch.ts')
    const launch = await getLaunch(view, Number(parameters.minProducers), time)
    return launch && describeLaunch(launch, Number(parameters.minProducers), time)
  }, MIN_INTERVAL)
  if (text === undefined) return null
  return (
    <p class="card" role="status">
      No validator yet: {text}.
    </p>
  )
}
