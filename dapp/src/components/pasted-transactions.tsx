import { useSignal } from '@preact/signals'
import { MAX_PASTED_GAS, type PrintedCall, parsePrintedCalls } from '#client/calls/printed-calls.ts'
import { assertSafeRecipient } from '#client/calls/recipient.ts'
import { explainError } from '#client/messages/refusals.ts'
import type { Network } from '#client/network.ts'
import { formatIds } from '#common/text.ts'
import type { ActionName } from '../actions.ts'
import { formatAmount } from '../format.ts'
import { store } from '../state.ts'
import { connection } from '../wallet.ts'
import { Action } from './action.tsx'
import { Command } from './command.tsx'
import { Confirmation } from './confirmation.tsx'
import { EndDate } from './end-date.tsx'
import { Recipient } from './recipient.tsx'

function getActionName(printed: readonly PrintedCall[]): ActionName {
  if (printed.some(({ owner }) => owner !== undefined)) return 'register'
  return printed.some(({ move }) => move !== undefined) ? 'changeAddress' : 'sendPasted'
}

const getButtonLabel = ([first, ...more]: readonly PrintedCall[]): string =>
  more.length === 0 ? (first?.title ?? '') : `Send all ${more.length + 1} transactions`

/** The stored record of an action has room for only a short figure. */
const MAX_STORED_IDS = 5

type Proposal = NonNullable<PrintedCall['proposal']>

/** Returns why one of the proposed addresses cannot own a bond. Undefined if all can. */
function checkProposals(network: Network, proposals: readonly Proposal[], operators: readonly string[]) {
  try {
    for (const { newOwner } of proposals) assertSafeRecipient('The new owner', newOwner, { ...network, operators })
    return undefined
  } catch (error) {
    return explainError(error)
  }
}

/** Sends the transactions that a command has printed with `--print`, so that the owner's key can stay in its wallet. */
export function PastedTransactions({ operators }: { readonly operators: readonly string[] }) {
  const isFirst = operators.length === 0
  const text = useSignal('')
  const isSureOfOwner = useSignal(false)
  const isSureToLeave = useSignal(false)
  const isWoundDown = store.overview.value?.isWoundDown === true
  const network = store.network.value
  const account = connection.value?.account
  if (network === undefined) return null

  const printed = text.value.trim() === '' ? undefined : parsePrintedCalls(network, text.value, operators)
  const proposals = printed?.flatMap(({ proposal }) => proposal ?? []) ?? []
  const proposedIds = proposals.map(({ producerId }) => producerId)
  const leavers = printed?.flatMap(({ leaver }) => leaver ?? []) ?? []
  const payments = printed?.map(({ call }) => call.value).filter((value) => value > 0n) ?? []
  const lacksTick = (proposals.length > 0 && !isSureOfOwner.value) || (leavers.length > 0 && !isSureToLeave.value)

  const validate = () => {
    if (text.value.trim() === '') return undefined
    if (printed === undefined)
      return `Paste everything that the command printed for this network. Copy only one run, and stop at its last "}". It may send at most ${formatAmount(MAX_PASTED_GAS)} ETH for gas.`

    const foreign = printed.find(({ owner = account }) => owner?.toLowerCase() !== account?.toLowerCase())
    if (foreign) return `This names a different owner: ${foreign.owner}. Its account would get the bond back.`
    return checkProposals(network, proposals, operators)
  }

  const flags = `--print --owner ${account ?? '0x…'} --registry ${network.addresses.registry}`
  return (
    <>
      <p>
        Run this on your operator’s machine{!isWoundDown && ', with --address if it has an open port'}. It prints the
        transactions for your wallet to send.
      </p>
      <Command
        text={
          isWoundDown
            ? `./openpools change-owner ${isFirst ? '--accept' : 'NEW_OWNER'} ${flags}`
            : `./openpools register ${flags}`
        }
      />
      <div class="amount">
        <label for="printed">Paste its output</label>
        <textarea
          id="printed"
          rows={4}
          spellcheck={false}
          placeholder='{"chainId": "…", "to": "0x…", "data": "0x…", "value": "…"}'
          value={text}
          onInput={({ currentTarget }) => {
            text.value = currentTarget.value
            isSureOfOwner.value = false
            isSureToLeave.value = false
          }}
        />
      </div>
      {printed?.map(({ description }, index) => (
        <p key={index} class="pasted">
          {description}
        </p>
      ))}
      {payments.length > 1 && <p>In all, you send {formatAmount(payments.reduce((sum, value) => sum + value))} ETH.</p>}
      {proposals.map(({ producerId, newOwner }) => (
        <p key={`${producerId} ${newOwner}`} class="error">
          <code class="address">{newOwner}</code>
          {` can then take the bond of producer ${producerId}, and its unclaimed pay, at any time. Continue only if you control this address, or mean to give the bond away.`}
        </p>
      ))}
      {proposals.length > 0 && (
        <Confirmation isTicked={isSureOfOwner}>
          I have checked the whole address, and want it to get the bond
        </Confirmation>
      )}
      {leavers.length > 0 && (
        <Confirmation isTicked={isSureToLeave}>
          I want {formatIds('producer', leavers, leavers.length)} to leave permanently
        </Confirmation>
      )}
      {printed?.some(({ call }) => call.data !== '0x') && <Recipient address={network.addresses.producers} />}
      {printed?.some(({ call }) => call.data !== '0x' && call.value > 0n) && <EndDate />}
      <Action
        name={getActionName(printed ?? [])}
        figure={proposedIds.length > 0 ? formatIds('producer', proposedIds, MAX_STORED_IDS) : ''}
        inputError={validate()}
        isDisabled={printed === undefined || lacksTick}
        calls={() => printed?.map(({ call }) => call) ?? []}
        input={text}
      >
        {printed === undefined
          ? isFirst && !isWoundDown
            ? `Bond ${formatAmount(network.bond)} ETH and register`
            : 'Send it'
          : getButtonLabel(printed)}
      </Action>
    </>
  )
}
