/** The chain ids of `npm start` and of Hardhat. */
export const LOCAL_CHAINS: readonly bigint[] = [32_382n, 31_337n]

/** Returns whether this is a local development chain, whose ETH is worth nothing. */
export const isLocalChain = (chainId: bigint): boolean => LOCAL_CHAINS.includes(chainId)

const HOODI = 560_048n

/**
 * Returns whether this chain's ETH is known to be worth nothing. Only there may a deployment have the parameters of
 * testnet.json, with which three producers of a cluster hold its key.
 */
export const isTestChain = (chainId: bigint): boolean => chainId === HOODI || isLocalChain(chainId)

/** The key of Hardhat's last account, which everybody knows. Local chains give it 10,000 ETH. */
export const TEST_KEY = '0xdf57089febbacf7ba0bc227dafbffa9fc08a93fdc68e1e42411a14efcf23656e'
