import { type Signal, useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import type { Network } from '#client/network.ts'
import type { ActionName } from '../actions.ts'
import { FeeWarning } from '../network-fee.ts'
import { type Calls, type CheckFees, send } from '../send.ts'
import { isWrongChain, store } from '../state.ts'
import { isOpen, type Stage, transactions } from '../transactions.ts'
import { type Connection, connection } from '../wallet.ts'
import { ConnectButton } from './connect-first.tsx'

const STAGE_LABELS: Readonly<Partial<Record<Stage, string>>> = {
  preparing: 'Preparing …',
  confirming: 'Confirm in your wallet …',
  pending: 'Waiting for Ethereum …',
  unknown: 'Check your wallet',
}

type Props = {
  readonly name: ActionName
  /** The amount or the number that the action's texts name. */
  readonly figure?: string
  /** The id of the producer or the CDT position, if an account can have several. */
  readonly subject?: number | bigint
  readonly children: ComponentChildren
  /** Builds the calls to send. */
  readonly calls: (wallet: Connection, network: Network, checkFees: CheckFees) => Calls | Promise<Calls>
  /** Wei that the action pays out or converts. If its network fee is higher, the user has to confirm that first. */
  readonly moved?: bigint | undefined
  /** Why the user's input is invalid. It disables the button. */
  readonly inputError?: string | undefined
  readonly isDisabled?: boolean
  /** Whether to show a plain button instead of the prominent one. */
  readonly isSecondary?: boolean
  /** The form's text. It is cleared when the action is done, unless the user has typed another meanwhile. */
  readonly input?: Signal<string>
}

/**
 * A button that sends transactions. `TransactionList` shows their stages, and the button is disabled while the same
 * action is open there. Without a wallet it connects one, and on the wrong chain it switches the chain. Inside a
 * `form`, Enter in a field clicks it, unless it is disabled.
 */
export function Action({ name, figure = '', children, calls, inputError, isDisabled, isSecondary, ...props }: Props) {
  const wallet = connection.value
  const network = store.network.value
  const subject = String(props.subject ?? '')
  const findOpen = () =>
    transactions.value.find(
      (other) =>
        isOpen(other) &&
        !other.isDismissed &&
        other.action === name &&
        other.subject === subject &&
        other.account === wallet?.account,
    )

  // A warning is about one amount, and does not carry over to another.
  const warning = useSignal<{ readonly message: string; readonly key: string } | undefined>(undefined)
  const warningKey = `${name} ${figure} ${props.input?.value}`

  const submit = async ({ ignoresWarning }: { readonly ignoresWarning: boolean }) => {
    if (wallet === undefined || network === undefined || findOpen() !== undefined) return

    const { input, moved } = props
    const typed = input?.value
    const buildCalls = (checkFees: CheckFees) => calls(wallet, network, checkFees)
    warning.value = undefined

    const result = await send({ action: name, figure, subject, wallet, network, moved, ignoresWarning, buildCalls })
    if (result instanceof FeeWarning) warning.value = { message: result.message, key: warningKey }
    else if (result && input !== undefined && input.value === typed) input.value = ''
  }

  const open = findOpen()
  const canSend = store.overview.value !== undefined && inputError === undefined && !isDisabled && open === undefined
  const warningMessage = canSend && warning.value?.key === warningKey ? warning.value.message : undefined
  return (
    <div class="action">
      {wallet === undefined || isWrongChain.value ? (
        <ConnectButton isSecondary={isSecondary === true} />
      ) : (
        <button
          type="submit"
          class={isSecondary ? undefined : 'main'}
          disabled={!canSend}
          onClick={(event) => {
            event.preventDefault()
            void submit({ ignoresWarning: false })
          }}
        >
          {open === undefined ? children : STAGE_LABELS[open.stage]}
        </button>
      )}
      <p class="error" role="status">
        {/* A refresh can show the new balance while the action is still open. The input then looks invalid. */}
        {open === undefined && inputError}
        {warningMessage !== undefined && `${warningMessage} Nothing was sent.`}
      </p>
      {warningMessage !== undefined && (
        <button type="button" class="quiet" onClick={() => void submit({ ignoresWarning: true })}>
          Send it anyway
        </button>
      )}
    </div>
  )
}
