// Finds the kinds of request that the operator and the signer make, in their source code.
import { globSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { routes } from '@lodestar/api'
import { config } from '@lodestar/config/default'
import { CALLS } from '#operator/adapters/remote-signer/calls.ts'
import { FILES } from '#operator/signer/open.ts'

const readSources = (patterns: readonly string[], exclude: readonly string[] = []) =>
  globSync(patterns, { exclude }).map((path) => ({ path, text: readFileSync(path, 'utf8') }))
const findAll = (sources: ReturnType<typeof readSources>, pattern: RegExp): readonly string[] =>
  sources.flatMap(({ text }) => [...text.matchAll(pattern)].map(([, found = '']) => found))

const BEACON_ROUTES = [routes.beacon, routes.config, routes.debug, routes.events, routes.node, routes.validator]
  .flatMap((group) => Object.entries<{ readonly url: string; readonly method: string }>(group.getDefinitions(config)))
  .map(([name, { url, method }]) => ({ name, method, pattern: new RegExp(`^${url.replace(/\{\w+\}/g, '[^/]+')}$`) }))

/** Returns the name that the Beacon API has for a request, or else its path. */
export function nameBeaconRequest(method: string, url: string): string {
  const [path = ''] = url.split('?')
  const matches = BEACON_ROUTES.filter(({ pattern }) => pattern.test(path))
  return (matches.find((route) => route.method === method) ?? matches[0])?.name ?? path
}

/** The methods that serve several purposes, each of which can fail alone. They are told apart by their block. */
const VARIANTS: Readonly<Record<string, readonly string[]>> = {
  'client eth_getBlockByNumber': ['latest', 'finalized', 'block'],
  'signer-client eth_call': ['latest', 'block'],
  'signer-client eth_getBlockByNumber': ['latest', 'finalized', 'block'],
}

export function nameRpcRequest(target: string, method: string, params: readonly unknown[]): string {
  const variants = VARIANTS[`${target} ${method}`]
  return variants === undefined ? method : `${method} ${variants.find((tag) => params.includes(tag)) ?? 'block'}`
}

/** The JSON-RPC method behind each method of an ethers provider. Any other one keeps its name, and so lacks a row. */
const PROVIDER_METHODS: Readonly<Record<string, string>> = {
  getBlock: 'eth_getBlockByNumber',
  getBlockNumber: 'eth_blockNumber',
  getCode: 'eth_getCode',
  getNetwork: 'eth_chainId',
  getTransactionCount: 'eth_getTransactionCount',
}

/** Returns every kind of request as "target name". */
export function listRequestKinds(): readonly string[] {
  const signer = readSources(['operator/signer/**/*.ts'])
  const operator = readSources(
    [
      'operator/**/*.ts',
      'lib/{contracts,upkeep}/**/*.ts',
      'lib/ethereum/{beacon,execution,endpoints}/**/*.ts',
      'lib/ethereum/transactions/fees.ts',
      'lib/rpc/nonce-search.ts',
      // `run` verifies the deployment when it starts.
      'deploy/verify/*.ts',
      'lib/client/deployment/creations.ts',
    ],
    ['operator/signer/**', 'lib/upkeep/rescue/**', 'lib/upkeep/staker/**'],
  )
  const listMethods = (target: string, sources: typeof operator): readonly string[] =>
    [
      ...findAll(sources, /'((?:eth|web3)_\w+)'/g),
      ...findAll(sources, /\bprovider\.(?!destroy|send\()(\w+)\(/g).map((name) => PROVIDER_METHODS[name] ?? name),
    ].flatMap((method) => VARIANTS[`${target} ${method}`]?.map((variant) => `${method} ${variant}`) ?? method)
  const beaconSources = operator.filter(({ path }) => path.startsWith('lib/ethereum/beacon/'))
  const routeNames = findAll(beaconSources, /(?:\b(?:beacon|validator|debug)\.|(?<!=== )')(\w+)[(']/g)
  const paths = findAll(operator, /['`](\/eth\/v\d[^'`]+)/g)
  const calls = Object.entries(CALLS).flatMap(([part, names]) => Object.keys(names).map((name) => `${part}.${name}`))
  const kinds = {
    client: listMethods('client', operator),
    'signer-client': listMethods('signer-client', signer),
    beacon: [
      ...routeNames.filter((name) => BEACON_ROUTES.some((route) => route.name === name)),
      ...paths.map((path) => nameBeaconRequest('GET', path)),
      // `servesJsonRpc` asks whether the URL leads to an execution client by mistake.
      '/',
    ],
    signer: [...calls, ...findAll(operator, /(?:connection\.call|callAsTask)\(\{ call: '(\w+)'/g)],
    disk: [...Object.values(FILES), ...findAll(operator, /const (?:STATE|TEST)_FILE = '(.+)'/g), 'backup'],
    redis: operator.filter(({ text }) => text.includes('new Redis(')).map(({ path }) => basename(path, '.ts')),
  }
  return [
    ...new Set(Object.entries(kinds).flatMap(([target, names]) => names.map((name) => `${target} ${name}`))),
  ].sort()
}
