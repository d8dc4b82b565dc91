import { type GuideName, getDocumentPath } from '../documents.ts'
import { getExplorerUrl } from '../explorers.ts'
import { shortenAddress } from '../format.ts'
import { pageChainId } from '../state.ts'

function ExternalLink({ url, children }: { readonly url: string; readonly children: string }) {
  return (
    <a href={url} target="_blank" rel="noreferrer" title={`Opens ${new URL(url).host}`}>
      {children}&nbsp;↗
    </a>
  )
}

/** Links to a transaction. Without a known explorer it shows the start of the hash, and a click selects all of it. */
export function TransactionLink({ hash }: { readonly hash: string }) {
  const url = getExplorerUrl(pageChainId.value, 'transaction', hash)
  return url === undefined ? (
    <code class="hash" title={hash}>
      {hash}
    </code>
  ) : (
    <ExternalLink url={url}>{`${hash.slice(0, 10)}…${hash.slice(-6)}`}</ExternalLink>
  )
}

/** Links to an address. Without a known explorer it shows the whole address, to be copied. */
export function AddressLink({ address }: { readonly address: string }) {
  const url = getExplorerUrl(pageChainId.value, 'address', address)
  return url === undefined ? (
    <code class="address">{address}</code>
  ) : (
    <ExternalLink url={url}>{shortenAddress(address)}</ExternalLink>
  )
}

type DocumentProps = { readonly name: GuideName | 'source'; readonly anchor?: string; readonly children: string }

/** Links to a document that is built with the page. It opens in a new tab, so that a form keeps its input. */
export function DocumentLink({ name, anchor, children }: DocumentProps) {
  return (
    <a href={`${getDocumentPath(name)}${anchor === undefined ? '' : `#${anchor}`}`} target="_blank" rel="noreferrer">
      {children}
    </a>
  )
}

export function ValidatorLink({ index }: { readonly index: number }) {
  const url = getExplorerUrl(pageChainId.value, 'validator', index)
  return url === undefined ? <span>{index}</span> : <ExternalLink url={url}>{String(index)}</ExternalLink>
}

export const PoolLink = ({ id }: { readonly id: number }) => <a href={`#pools/${id}`}>Pool&nbsp;{id}</a>

export const ProducerLink = ({ id }: { readonly id: number }) => <a href={`#producers/${id}`}>Producer&nbsp;{id}</a>

/** Links to each member of a cluster, by its number. */
export function Members({ ids }: { readonly ids: readonly number[] }) {
  return (
    <span class="members">
      {ids.map((id) => (
        <a key={id} href={`#producers/${id}`} aria-label={`Producer ${id}`}>
          {id}
        </a>
      ))}
    </span>
  )
}
