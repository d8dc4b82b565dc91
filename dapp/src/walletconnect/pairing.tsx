import { useSignal } from '@preact/signals'
import { encode } from 'uqr'

/**
 * The schemes of wallet apps. A web address of their makers would get the link's secret if the app
 * is missing.
 */
const APPS: Readonly<Record<string, string>> = { MetaMask: 'metamask', 'Trust Wallet': 'trust', Rainbow: 'rainbow' }
/** Light modules around a QR code, as ISO/IEC 18004 asks. */
const QUIET_ZONE = 4

function QrCode({ text }: { readonly text: string }) {
  const { data, size } = encode(text, { ecc: 'M', border: QUIET_ZONE })
  const squares = data.flatMap((row, y) => row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : '')))
  return (
    <svg class="qr" viewBox={`0 0 ${size} ${size}`} role="img" aria-label="QR code for your wallet">
      <path d={squares.join('')} />
    </svg>
  )
}

/** Hands a link of WalletConnect to a wallet: on another device, on this phone, or in a tab. */
export function Pairing({ subject: link }: { readonly subject: string }) {
  const copy = useSignal<'none' | 'done' | 'refused'>('none')
  if (link === '') return <p role="status">Contacting WalletConnect …</p>
  const isPhone = matchMedia('(pointer: coarse)').matches
  const copyLink = async () => {
    try {
      await navigator.clipboard.writeText(link)
      copy.value = 'done'
    } catch {
      copy.value = 'refused'
    }
  }
  const apps = Object.entries(APPS).map(([name, scheme]) => [name, `${scheme}://wc?uri=${encodeURIComponent(link)}`] as const)
  return (
    <>
      <p>{isPhone ? 'Open your wallet app, and then come back.' : 'Scan this with the wallet on your phone.'}</p>
      {isPhone && (
        <ul class="wallets">
          {[...apps, ['Another app', link] as const].map(([name, href]) => (
            <li key={name}>
              <a href={href}>{name}</a>
            </li>
          ))}
        </ul>
      )}
      <QrCode text={link} />
      <button type="button" onClick={() => void copyLink()}>
        {copy.value === 'done' ? 'Copied' : 'Copy the link'}
      </button>
      {copy.value === 'refused' && <p class="address">{link}</p>}
    </>
  )
}
