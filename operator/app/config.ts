import { UNATTENDED_MAX_GAS_PRICE } from '#client/rules/gas.ts'
import type { Address } from '#common/ids.ts'
import { type GasLimits, MAX_URGENCY } from '#contracts/ports.ts'

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const
export type LogLevel = (typeof LOG_LEVELS)[number]
export const LOG_FORMATS = ['text', 'json'] as const
export type LogFormat = (typeof LOG_FORMATS)[number]

/** The password of the keys in the data directory. Only the signer that `run` starts reads it. */
export type LocalSignerConfig = { readonly passwordFile: string }

/** The default TCP port of `openpools signer`. */
export const SIGNER_PORT = 8650

/** A signer that runs as a separate service. */
export type RemoteSignerConfig = {
  readonly host: string
  readonly port: number
  /** The file with the signer's access key. */
  readonly accessKeyFile: string
  /** The Redis server that elects the active one among several operator processes. Undefined if there is only one. */
  readonly redisUrl?: string
}

/** The local settings of a running operator. Parameters that apply to the whole network are read from the contracts. */
export type OperatorConfig = GasLimits & {
  /** The directory of keys, slashing protection records, state and jobs. Only this operator may use it. */
  readonly dataDir: string
  readonly keys: LocalSignerConfig | RemoteSignerConfig
  /** Allows this process to have access to the key files, even on a public network. */
  readonly singleUser?: true
  /** The JSON-RPC of execution clients, in the order of preference. */
  readonly rpcUrls: readonly string[]
  /** The Beacon API of nodes of the same chain, in the order of preference. */
  readonly beaconUrls: readonly string[]
  /** The builders to ask for direct bids. Each has another host. */
  readonly builderUrls: readonly string[]
  /** The registry contract of the deployment. */
  readonly registry: Address
  /** The id of a chain whose ETH is worthless. There, only the code of the deployment is verified. */
  readonly testChain?: bigint
  /**
   * The multiaddress to listen on for other operators. Undefined: at the registered port, if any.
   */
  readonly listen?: string
  /** The multiaddress that others dial, if it has changed since the registration. Empty: none. */
  readonly address?: string
  readonly httpHost: string
  readonly httpPort: number
  /** The highest fee to pay for one EIP-7002 withdrawal request, in wei. */
  readonly maxExitFee: bigint
  readonly logLevel: LogLevel
  /** Undefined: text in a terminal, and JSON elsewhere. */
  readonly logFormat?: LogFormat
}

/** The default limits for gas spending. */
export const DEFAULT_GAS_LIMITS: GasLimits = {
  maxGasPrice: UNATTENDED_MAX_GAS_PRICE,
  dailyGasBudget: 5n * 10n ** 16n,
  maxUrgency: MAX_URGENCY,
}

/** The file with jobs and with data from the chain, in the data directory. */
export const STATE_FILE = 'state.sqlite'

/**
 * Returns whether an environment variable is a service link rather than a setting. For a service named
 * openpools-signer, Kubernetes sets OPENPOOLS_SIGNER_PORT=tcp://10.0.0.1:8650 in every pod.
 */
export const isServiceLink = (name: string, value = ''): boolean =>
  /^OPENPOOLS_\w*PORT$/.test(name) && /^(tcp|udp|sctp):\/\//.test(value)
