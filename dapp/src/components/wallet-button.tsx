import { signal, useSignal } from '@preact/signals'
import { useRef } from 'preact/hooks'
import { explainError } from '#client/messages/refusals.ts'
import { shortenAddress } from '../format.ts'
import { isWrongChain, store } from '../state.ts'
import {
  type Connection,
  connect,
  connection,
  disconnect,
  findWallets,
  TEST_WALLET_RDNS,
  type Token,
  UNLOCK_HINT,
  type Wallet,
  wallets,
  watchAsset,
} from '../wallet.ts'
import { NoWallet } from './no-wallet.tsx'

const TOKENS = [
  ['bETH', 'stakingPool'],
  ['wBondETH', 'wrappedBondEther'],
  ['CDT', 'cdt'],
] as const

const errorMessage = signal<string | undefined>(undefined)

/** Opens the list of wallets, from anywhere on the page. */
export function chooseWallet(): void {
  errorMessage.value = undefined
  findWallets()
  document.querySelector<HTMLDialogElement>('#wallets')?.showModal()
}

export function WalletButton() {
  const dialog = useRef<HTMLDialogElement>(null)
  const isWaiting = useSignal(false)

  const waitForWallet = async (request: Promise<void>) => {
    errorMessage.value = undefined
    isWaiting.value = true

    try {
      await request
    } catch (error) {
      errorMessage.value = explainError(error)
    } finally {
      isWaiting.value = false
    }
  }

  const choose = (wallet: Wallet) => waitForWallet(connect(wallet).then(() => dialog.current?.close()))
  const addToken = (wallet: Connection, token: Token) => waitForWallet(watchAsset(wallet, token))

  const closeAndDisconnect = () => {
    dialog.current?.close()
    disconnect()
  }

  const wallet = connection.value
  const network = store.network.value
  const isChoosing = wallet === undefined
  const hasNoRealWallet = wallets.value.every(({ info }) => info.rdns === TEST_WALLET_RDNS)
  return (
    <>
      <button type="button" class="wallet" onClick={chooseWallet}>
        {wallet === undefined ? 'Connect' : <span class="number">{shortenAddress(wallet.account)}</span>}
      </button>
      <dialog id="wallets" ref={dialog} aria-labelledby="wallets-title">
        <h2 id="wallets-title">{wallet === undefined ? 'Choose your wallet' : wallet.name}</h2>
        {wallet !== undefined && <p class="address">{wallet.account}</p>}
        {isChoosing && wallets.value.length > 0 && (
          <ul class="wallets">
            {wallets.value.map((candidate) => (
              <li key={candidate.info.uuid}>
                <button type="button" onClick={() => void choose(candidate)}>
                  {candidate.info.icon !== undefined && <img src={candidate.info.icon} alt="" width="28" height="28" />}
                  {candidate.info.name}
                </button>
              </li>
            ))}
          </ul>
        )}
        {isChoosing && hasNoRealWallet && <NoWallet />}
        {wallet !== undefined && network !== undefined && !isWrongChain.value && (
          <div class="tokens">
            <span class="note">Add to your wallet:</span>
            {TOKENS.map(([symbol, contract]) => (
              <button
                key={symbol}
                type="button"
                onClick={() => void addToken(wallet, { symbol, address: network.addresses[contract] })}
              >
                {symbol}
              </button>
            ))}
          </div>
        )}
        {isWaiting.value && <p class="note">{UNLOCK_HINT}</p>}
        <p class="error" role="status">
          {errorMessage.value}
        </p>
        <form method="dialog" class="row">
          {wallet !== undefined && (
            <button type="button" onClick={closeAndDisconnect}>
              Disconnect
            </button>
          )}
          <button type="submit">Close</button>
        </form>
      </dialog>
    </>
  )
}
