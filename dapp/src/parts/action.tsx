import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { chainName } from '../format.ts'
import { type Calls, chainId, isWrongChain, now, reasonFor, type Step, send } from '../state.ts'
import { type Connection, connection, switchChain } from '../wallet.ts'
import { chooseWallet } from './wallet-button.tsx'

const STEPS: Readonly<Record<Step, string>> = {
  proving: 'Proving all balances …',
  signing: 'Confirm in your wallet …',
  sent: 'Waiting for Ethereum …',
}

type Choices = {
  readonly children: ComponentChildren
  /** Makes the transactions, for the connected account. */
  readonly calls: (wallet: Connection) => Calls | Promise<Calls>
  /** Why it would be refused. */
  readonly refusal?: string | undefined
  /** Nothing was typed yet. */
  readonly isWaiting?: boolean
  /** Another thing on the screen matters more. */
  readonly isSecond?: boolean
  /** There is nothing to do any more. Only the outcome is shown. */
  readonly isHidden?: boolean
  /** Says what was reached, once the page shows it. */
  readonly onDone: () => string
}

/**
 * The one thing to do on a screen. Until it can be done, the button leads there: connect a wallet,
 * switch the network.
 */
export function Action({ children, calls, refusal, isWaiting = false, isSecond = false, isHidden = false, onDone }: Choices) {
  const step = useSignal<Step | undefined>(undefined)
  const [failure, done] = [useSignal(''), useSignal('')]
  const wallet = connection.value
  const run = async (task: () => Promise<void>) => {
    ;[failure.value, done.value] = ['', '']
    try {
      await task()
    } catch (error) {
      failure.value = reasonFor(error)
    }
    step.value = undefined
  }
  const act = (connected: Connection) =>
    run(async () => {
      // The button is disabled while the calls are made.
      step.value = 'signing'
      await send(await calls(connected), connected, (next) => {
        step.value = next
      })
      done.value = onDone()
    })

  const wanted = chainId.value
  const button = () => {
    if (wallet === undefined) return ['Connect a wallet', chooseWallet] as const
    if (wanted !== undefined && isWrongChain.value) {
      return [`Switch to ${chainName(wanted)}`, () => void run(() => switchChain(wallet, wanted))] as const
    }
    return [step.value === undefined ? children : STEPS[step.value], () => void act(wallet)] as const
  }
  const [label, onClick] = button()
  const canSend = now.value !== undefined && refusal === undefined && !isWaiting && step.value === undefined
  const said = failure.value || refusal
  const outcome = (
    <p class={said ? 'refusal' : 'done'} role="status">
      {said || done.value}
    </p>
  )
  if (isHidden) return outcome
  return (
    <div class="action">
      {wallet !== undefined && wanted !== undefined && isWrongChain.value && (
        <p class="refusal">
          Your wallet is on {chainName(wallet.chainId)}. This page is for {chainName(wanted)}.
        </p>
      )}
      <button
        type="button"
        class={isSecond ? undefined : 'main'}
        disabled={!(wallet === undefined || isWrongChain.value || canSend)}
        onClick={onClick}
      >
        {label}
      </button>
      {outcome}
    </div>
  )
}
