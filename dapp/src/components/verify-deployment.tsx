import { useSignal } from '@preact/signals'
import { explainError } from '#client/messages/refusals.ts'
import { readsPublicNode, store } from '../state.ts'
import { type Verdict, verify } from '../verify.ts'
import { Command } from './command.tsx'
import { ConnectButton } from './connect-first.tsx'

/** Compares the deployment with the source that this page was built from. */
export function VerifyDeployment() {
  const verdict = useSignal<Verdict | undefined>(undefined)
  const isChecking = useSignal(false)
  const failure = useSignal('')
  const network = store.network.value
  if (network === undefined) return null

  const check = async () => {
    isChecking.value = true
    failure.value = ''

    try {
      verdict.value = await verify(network)
    } catch (error) {
      failure.value = explainError(error)
    }

    isChecking.value = false
  }

  const result = verdict.value
  return (
    <section class="card">
      <h2>Is this deployment genuine?</h2>
      <p class="note">
        Anyone can deploy contracts that look like these and send all ETH to themselves. This page can compare them with
        the source that it was built from. The registry address below is the one that this page uses. Compare it with an
        address from a source that you trust, not from this page.
      </p>
      <code class="address">{network.addresses.registry}</code>
      {readsPublicNode.value && (
        <>
          <p class="note">This check needs your wallet’s node, because the public node could forge the result.</p>
          <ConnectButton isSecondary />
        </>
      )}
      {result === undefined && !readsPublicNode.value && (
        <button type="button" onClick={() => void check()} disabled={isChecking.value}>
          {isChecking.value ? 'Comparing …' : 'Check it'}
        </button>
      )}
      <div role="status" class="verdict">
        {failure.value !== '' && <p class="error">{failure.value}</p>}
        {result !== undefined && result.faults.length > 0 && (
          <>
            <p class="error">
              <strong>No. Do not stake here.</strong>
            </p>
            <ul class="error">
              {result.faults.map((fault) => (
                <li key={fault}>{fault}</li>
              ))}
            </ul>
          </>
        )}
        {result !== undefined && result.faults.length === 0 && (
          <p class="done">
            {result.isChainKnown ? <strong>Yes. </strong> : 'Yes, as far as a browser can tell. '}
            All {result.contracts} contracts were created by this source, with the parameters of {result.parameters}.
          </p>
        )}
      </div>
      {result !== undefined && result.faults.length === 0 && !result.isChainKnown && (
        <>
          <p class="note">
            This page does not know this chain’s constants, such as its deposit contract. This command checks them
            against a beacon node:
          </p>
          <Command text={`./openpools verify --registry ${network.addresses.registry} --rpc-url … --beacon-url …`} />
        </>
      )}
    </section>
  )
}
