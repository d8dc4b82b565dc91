import { OpenPoolsError } from '#common/errors.ts'

export type DeployErrorCode =
  | 'BEACON_FACT_MISSING'
  | 'WRONG_CHAIN'
  | 'BAD_ARGUMENT'
  | 'BAD_PARAMETERS'
  | 'DEPLOYMENT_FAILED'
  | 'WRONG_ADDRESS'
  | 'BALANCE_TOO_LOW'
  | 'NOT_VERIFIED'

/**
 * Says why a deployment failed, or is not the expected one.
 * - BEACON_FACT_MISSING: the beacon node does not provide a constant of its chain
 * - WRONG_CHAIN: the two endpoints serve different chains
 * - BAD_ARGUMENT: a flag is missing, or does not fit the chain
 * - BAD_PARAMETERS: the parameter file is invalid; the message lists the problems
 * - DEPLOYMENT_FAILED: a contract could not be created
 * - WRONG_ADDRESS: a contract was created at an unexpected address
 * - BALANCE_TOO_LOW: the account has too little ETH for the gas
 * - NOT_VERIFIED: the contracts do not match this release
 */
export class DeployError extends OpenPoolsError<DeployErrorCode> {}
