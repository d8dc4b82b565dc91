import { type Signal, useSignal } from '@preact/signals'
import { useEffect, useId } from 'preact/hooks'
import { explainError } from '#client/messages/refusals.ts'
import { formatExactEth } from '#common/amounts.ts'
import { formatAmount, formatTokens } from '../format.ts'
import { formatAmountInput, listAmountReadings } from '../typed-amount.ts'

type Props = {
  readonly label: string
  readonly unit: string
  readonly text: Signal<string>
  /** What the account has, in wei. Undefined without a wallet. */
  readonly balance: bigint | undefined
  /** Returns what "Max" fills in, in wei. By default the balance. If it rejects, the reason is shown. */
  readonly getMax?: () => Promise<bigint>
}

/**
 * An input for an amount, with the balance and a "Max" button. It asks back if the text is ambiguous, such as "2,000".
 */
export function AmountField({ label, unit, text, balance, getMax = async () => balance ?? 0n }: Props) {
  const id = useId()

  const maxError = useSignal<string | undefined>(undefined)
  useEffect(() => {
    maxError.value = undefined
  }, [balance])

  const setText = (typed: string) => {
    text.value = typed
    maxError.value = undefined
  }

  const fill = (wei: bigint) => setText(formatAmountInput(wei))

  const fillMax = () =>
    getMax().then(fill, (error: unknown) => {
      maxError.value = explainError(error)
    })

  const readings = listAmountReadings(text.value)
  return (
    <div class="amount">
      <div class="row">
        <label for={id}>{label}</label>
        {balance !== undefined && (
          <span class="note">
            You have <span class="number">{(unit === 'CDT' ? formatTokens : formatAmount)(balance)}</span> {unit}
          </span>
        )}
      </div>
      <div class="field">
        <input
          id={id}
          inputMode="decimal"
          autocomplete="off"
          placeholder="0"
          value={text}
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
        <span class="unit">{unit}</span>
        <button type="button" onClick={() => void fillMax()} disabled={!balance}>
          Max
        </button>
      </div>
      <div class="readings" role="status">
        {maxError.value !== undefined && <p class="error">{maxError.value}</p>}
        {readings.length === 0 && /[^\s.,]/.test(text.value) && (
          <p class="error">Enter an amount of {unit}, such as 1.5.</p>
        )}
        {readings.length > 1 && <p>Which do you mean?</p>}
        {readings.length > 1 &&
          readings.map((wei) => (
            <button key={String(wei)} type="button" onClick={() => fill(wei)}>
              {formatExactEth(wei)} {unit}
            </button>
          ))}
      </div>
    </div>
  )
}
