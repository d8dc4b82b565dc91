import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import type { Call } from '#client/calls/actions.ts'
import type { Notice, TextStyle } from '#client/messages/notices.ts'
import { formatAmount, formatEstimate, formatPeriod } from '../format.ts'
import { store } from '../state.ts'
import { Fact } from './fact.tsx'
import { Notices } from './notices.tsx'
import { Recipient } from './recipient.tsx'

export const TEXT_STYLE: TextStyle = { ether: (wei) => `${formatAmount(wei, 6)} ETH`, period: formatPeriod }

/** Gas is estimated only after the user has stopped typing for this long. */
const DEBOUNCE_MS = 400

/** Returns the estimated network fee of a call, in wei. Undefined until the node has responded. */
function useNetworkFee(call: Call | undefined): bigint | undefined {
  const fee = useSignal<bigint | undefined>(undefined)
  const provider = store.network.value?.provider
  const from = store.account.value?.address
  useEffect(() => {
    fee.value = undefined
    if (provider === undefined || from === undefined || call === undefined) return undefined

    let isCurrent = true

    const estimate = async () => {
      const [gas, { gasPrice }] = await Promise.all([provider.estimateGas({ ...call, from }), provider.getFeeData()])
      if (isCurrent && gasPrice !== null) fee.value = gas * gasPrice
    }

    // A failed estimate is ignored here. If the call would revert, the attempt to send it shows the reason.
    const timer = setTimeout(() => void estimate().catch(() => undefined), DEBOUNCE_MS)

    return () => {
      isCurrent = false
      clearTimeout(timer)
    }
  }, [provider, from, call?.data, call?.value])
  return fee.value
}

type Props = {
  /** At most three rows of one line each, so that the button below stays on the screen. */
  readonly rows: readonly Notice[]
  /** Longer explanations, which open on demand. */
  readonly details: readonly Notice[]
  readonly calls: readonly Call[]
}

/** Shows what a form is about to do, with the network fee as the last row. */
export function Preview({ rows, details, calls }: Props) {
  // The second of two calls depends on the first, so it cannot be estimated in advance.
  const fee = useNetworkFee(calls.length === 1 ? calls[0] : undefined)
  return (
    <div class="preview">
      <dl class="facts">
        {rows.map(([name, text]) => (
          <Fact key={name} name={name}>
            {text}
          </Fact>
        ))}
        <Fact name="Network fee">{fee === undefined ? 'shown in your wallet' : `${formatEstimate(fee, 6)} ETH`}</Fact>
      </dl>
      <details>
        <summary>Details</summary>
        <Notices notices={details} />
        <Recipient address={calls.at(-1)?.to} />
      </details>
    </div>
  )
}
