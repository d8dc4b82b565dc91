import { useSignal } from '@preact/signals'
import { claimCdt, lockCdt, unlockCdt } from '#client/calls/actions.ts'
import { explainCdtLock } from '#client/messages/notices.ts'
import { checkCdtLock } from '#client/messages/refusals.ts'
import { type CdtPosition, getCdtPositions } from '#client/reads/queries.ts'
import { useChainRead } from '../chain-read.ts'
import { Action } from '../components/action.tsx'
import { AmountField } from '../components/amount-field.tsx'
import { ConnectFirst } from '../components/connect-first.tsx'
import { Fact } from '../components/fact.tsx'
import { formatAmount, formatDate, formatTokens, formatTyped } from '../format.ts'
import { getChainTime, store } from '../state.ts'
import { parseAmount } from '../typed-amount.ts'

function Position({ position }: { readonly position: CdtPosition }) {
  const network = store.network.value
  const { id, amount, earned, unlockableAt } = position
  const isLocked = unlockableAt > getChainTime()
  if (network === undefined) return null
  return (
    <li class="card">
      <h3 class="row">
        <span class="number">{formatAmount(amount)} CDT</span>
        <span class="note">{isLocked ? `locked until ${formatDate(unlockableAt)}` : 'can be unlocked'}</span>
      </h3>
      <dl class="facts">
        <Fact name="Earned">{formatAmount(earned, 6)} ETH</Fact>
      </dl>
      <Action
        name={isLocked ? 'claimCdt' : 'unlockCdt'}
        figure={formatAmount(amount)}
        subject={id}
        moved={isLocked ? earned : undefined}
        isDisabled={earned === 0n && isLocked}
        calls={() => [isLocked ? claimCdt(network, id) : unlockCdt(network, id, amount)]}
      >
        {isLocked ? 'Claim earnings' : 'Unlock and claim earnings'}
      </Action>
    </li>
  )
}

const checkAmount = (amount: bigint, balance: bigint): string | undefined =>
  amount > balance ? `You have ${formatTokens(balance)} CDT.` : checkCdtLock(amount)

/** Shows what holders of CDT can do. Producers get this token beside their pay. */
export function Cdt() {
  const text = useSignal('')
  const network = store.network.value
  const holdings = useChainRead(async (_, view, overview) => {
    const owner = store.account.value?.address
    if (owner === undefined) return undefined

    const [balance, positions] = await Promise.all([
      view.read('cdt', 'balanceOf', owner),
      getCdtPositions(view, overview, owner),
    ])
    return { balance, positions }
  })
  const amount = parseAmount(text.value)
  const isWoundDown = store.overview.value?.isWoundDown === true
  // After a wind-down there is no fee to share, so locking is not offered.
  const balance = isWoundDown ? 0n : (holdings?.balance ?? 0n)
  const inputError = amount ? checkAmount(amount, balance) : undefined
  return (
    <>
      <section class="hero">
        <h1>{isWoundDown ? 'Your locked CDT' : 'Lock CDT, earn ETH'}</h1>
        <p>
          {isWoundDown
            ? 'This network is wound down. When your lock expires, unlock your CDT and its earnings.'
            : 'CDT is a token that producers earn on top of their pay. Locked CDT earns a share of the network’s fee, in proportion to amount and time.'}
        </p>
      </section>
      {holdings === undefined || network === undefined ? (
        <ConnectFirst>Connect a wallet to see its CDT.</ConnectFirst>
      ) : (
        <>
          {isWoundDown && holdings.positions.length === 0 && (
            <section class="card empty">You have no locked CDT.</section>
          )}
          {!isWoundDown && balance === 0n && holdings.positions.length === 0 && (
            <section class="card empty">
              <p>You have no CDT. Producers earn it by running validators.</p>
              <a href="#producer">Become a producer</a>
            </section>
          )}
          {balance > 0n && (
            <form class="card">
              <AmountField label="Amount" unit="CDT" text={text} balance={balance} />
              <p>{explainCdtLock(network)}</p>
              <Action
                name="lockCdt"
                figure={formatAmount(amount ?? 0n)}
                inputError={inputError}
                isDisabled={!amount}
                calls={() => (amount === undefined ? [] : lockCdt(network, amount))}
                input={text}
              >
                Lock{amount ? ` ${formatTyped(amount, inputError)}` : ''} CDT
              </Action>
            </form>
          )}
          {holdings.positions.length > 0 && (
            <section>
              <h2>Locked</h2>
              <ul class="requests">
                {holdings.positions.map((position) => (
                  <Position key={String(position.id)} position={position} />
                ))}
              </ul>
            </section>
          )}
        </>
      )}
    </>
  )
}
