import { CONTRACTS } from '#client/abi/contracts.ts'
import { toSolidityName } from '../format.ts'
import { store } from '../state.ts'

/** Names the contract that gets a transaction, so that users can compare its address with their wallet's prompt. */
export function Recipient({ address }: { readonly address: string | undefined }) {
  const name = CONTRACTS.find((contract) => store.settings.value?.addresses[contract] === address)
  if (name === undefined) return null
  return (
    <p class="note">
      {`This goes to the contract ${toSolidityName(name)}: `}
      <code class="address">{address}</code>
    </p>
  )
}
