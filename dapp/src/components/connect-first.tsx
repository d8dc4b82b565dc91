import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { explainError } from '#client/messages/refusals.ts'
import { getChainName, getOwnChainName } from '../format.ts'
import { needsWallet, pageChainId, readsPublicNode, store } from '../state.ts'
import { connection, switchChain, UNLOCK_HINT } from '../wallet.ts'
import { chooseWallet } from './wallet-button.tsx'

/** A button that connects a wallet. If a wallet is connected, the button switches it to the page's chain. */
export function ConnectButton({ isSecondary = false }: { readonly isSecondary?: boolean }) {
  const failure = useSignal('')
  const isWaiting = useSignal(false)
  const wallet = connection.value
  const chainId = pageChainId.value
  const needsSwitch = wallet !== undefined && chainId !== undefined

  const onClick = (event: Event) => {
    event.preventDefault()
    failure.value = ''
    if (!needsSwitch) return chooseWallet()

    isWaiting.value = true
    switchChain(wallet, chainId, store.settings.value?.walletRpcUrl)
      .catch((error: unknown) => {
        failure.value = explainError(error)
      })
      .finally(() => {
        isWaiting.value = false
      })
  }

  return (
    <>
      {needsSwitch && (
        <p class="error">
          Your wallet is on {getChainName(wallet.chainId)}. This page is for {getOwnChainName(chainId)}.
        </p>
      )}
      <button type="submit" class={isSecondary ? undefined : 'main'} onClick={onClick}>
        {needsSwitch ? `Switch to ${getOwnChainName(chainId)}` : 'Connect a wallet'}
      </button>
      {isWaiting.value && <p class="note">{UNLOCK_HINT}</p>}
      <p class="error" role="status">
        {failure.value}
      </p>
    </>
  )
}

/** Says what a connected account will see here, with a button to connect. */
export function ConnectFirst({ children }: { readonly children: ComponentChildren }) {
  const isReading = connection.value !== undefined && !needsWallet.value && !readsPublicNode.value
  return (
    <section class="card empty">
      <p>{isReading ? 'Reading the chain …' : children}</p>
      {!isReading && <ConnectButton />}
    </section>
  )
}
