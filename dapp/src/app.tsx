import { signal } from '@preact/signals'
import { DOUBT } from '../../client/notices.ts'
import { chainName, shortAddress } from './format.ts'
import { ErrorBoundary } from './parts/error-boundary.tsx'
import { WalletButton } from './parts/wallet-button.tsx'
import { Cdt } from './screens/cdt.tsx'
import { End } from './screens/end.tsx'
import { NetworkScreen } from './screens/network.tsx'
import { OperatorScreen } from './screens/operator.tsx'
import { ProducerScreen } from './screens/producer.tsx'
import { Rewards } from './screens/rewards.tsx'
import { Stake } from './screens/stake.tsx'
import { Withdraw } from './screens/withdraw.tsx'
import { needsWallet, network, now, settings, trouble } from './state.ts'
import { connection } from './wallet.ts'

const SCREENS = {
  stake: ['Stake', Stake],
  withdraw: ['Withdraw', Withdraw],
  rewards: ['Rewards', Rewards],
  network: ['Network', NetworkScreen],
  producer: ['Run validators', ProducerScreen],
  cdt: ['CDT', Cdt],
  operator: ['This operator', OperatorScreen],
} as const
type Screen = keyof typeof SCREENS

/** What stakers need. The others are linked below. */
const MAIN = ['stake', 'withdraw', 'rewards'] as const satisfies readonly Screen[]
const OTHERS = ['network', 'producer', 'cdt'] as const satisfies readonly Screen[]

const screenOf = (hash: string): Screen => (Object.keys(SCREENS) as Screen[]).find((name) => hash === `#${name}`) ?? 'stake'
const screen = signal(screenOf(location.hash))
addEventListener('hashchange', () => {
  screen.value = screenOf(location.hash)
})

function Links({ names }: { readonly names: readonly Screen[] }) {
  return names.map((name) => (
    <a key={name} href={`#${name}`} aria-current={name === screen.value ? 'page' : undefined}>
      {SCREENS[name][0]}
    </a>
  ))
}

export function App() {
  const isEnded = now.value?.isEnded === true
  const isStakers = MAIN.some((name) => name === screen.value)
  const [title, Content] = isEnded && isStakers ? ['The end', End] : SCREENS[needsWallet.value ? 'stake' : screen.value]
  document.title = `${title} · Open Pools`
  return (
    <>
      <header class="top">
        <a class="brand" href="#stake">
          <svg viewBox="0 0 32 32" aria-hidden="true">
            <circle cx="11.5" cy="16" r="8" />
            <circle cx="20.5" cy="16" r="8" />
          </svg>
          Open Pools
        </a>
        <nav aria-label="For stakers">{isEnded ? <a href="#stake">Take your ETH</a> : <Links names={MAIN} />}</nav>
        <WalletButton />
      </header>
      <main>
        <p class="trouble" role="status">
          {trouble.value}
        </p>
        {now.value?.isInDoubt === true && (
          <p class="card doubt" role="status">
            {DOUBT} Balances may still fall. Meanwhile nobody can stake, no request is paid, and no bond leaves.
          </p>
        )}
        <ErrorBoundary key={`${title}${connection.value?.account}`}>
          <Content />
        </ErrorBoundary>
      </main>
      <footer>
        <p>Open Pools is not audited, and has known faults that lose money. Use test ETH only.</p>
        <nav aria-label="More">
          <Links names={settings.value?.isOperator === true ? ['operator', ...OTHERS] : OTHERS} />
        </nav>
        {network.value !== undefined && (
          <>
            On {chainName(network.value.chainId)}, network{' '}
            <code title={network.value.addresses.directory}>{shortAddress(network.value.addresses.directory)}</code>
          </>
        )}
      </footer>
    </>
  )
}
