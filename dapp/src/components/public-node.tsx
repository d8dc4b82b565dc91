import { store } from '../state.ts'

const getHost = (): string => new URL(store.settings.value?.publicRpcUrl ?? location.href).host

/** Says that a screen shows what it has read from `publicHistory`. */
export function PublicNodeNotice() {
  return (
    <p class="card note" role="status">
      {`Your wallet did not serve old logs, so this screen reads them from the public node ${getHost()}, which could be wrong. Your transactions do not depend on that node.`}
    </p>
  )
}

/** Asks the user before the page reveals an address to the public node. */
export function PublicNodeConsent({ reason, onAgree }: { readonly reason: string; readonly onAgree: () => void }) {
  return (
    <section class="card empty">
      <p>{reason}</p>
      <p>
        {`This page can ask the public node ${getHost()} instead. That node can then link this account to your IP address.`}
      </p>
      <button type="button" onClick={onAgree}>
        Ask the public node
      </button>
    </section>
  )
}
