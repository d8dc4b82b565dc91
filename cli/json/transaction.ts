import { address, decimal, hex, integer, object, optional, wei } from './fields.ts'

/** A line that a command prints with --print. */
export const PRINTED_TRANSACTION = object('', {
  chainId: decimal('The chain to send it on.'),
  from: optional(address('The sender. The producers’ commands omit it.')),
  to: optional(address('The recipient. Absent if it creates a contract.')),
  data: hex('The calldata, or `0x`.'),
  value: wei('The ETH to send.'),
  nonce: optional(integer('The nonce that it must have. Only `cancel` and `deploy` set it.')),
  gasLimit: optional(decimal('The gas limit that it needs, if a wallet’s estimate may not do.', 'gas')),
})
