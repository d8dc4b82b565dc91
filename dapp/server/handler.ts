import type { IncomingMessage, ServerResponse } from 'node:http'
import { extname } from 'node:path'
import type { ContractName } from '#client/abi/typed-calls.ts'
import { getErrorMessage } from '#common/errors.ts'
import { isLocalChain } from '#common/local-chain.ts'
import { record, text } from '#common/schema.ts'
import type { PageFile } from './files.ts'
import { forwardRpc, parseJson } from './forward.ts'
import type { BuildProofCall } from './proof-calls.ts'

const MAX_BYTES = 1_000_000
const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
  '.json': 'application/json',
}
/** `request` is the id of a withdrawal request, in decimal. */
const proofRequestSchema = record({ request: text(20, /^\d+$/) })
const HEADERS = {
  // The rest of the policy is in the page's HTML, so that it applies on any host. `frame-ancestors` works only as a
  // header.
  'content-security-policy': "frame-ancestors 'none'",
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-cache',
}

/**
 * The deployment of a page, served or written. The page sends only to these addresses and on this chain, whatever a
 * node says later.
 */
export type PageDeployment = {
  readonly chainId: bigint
  readonly addresses: Readonly<Record<ContractName, string>>
  /** The deployment could not be verified, so the page offers only withdrawals. */
  readonly isLeaveOnly?: boolean
}

/** Returns the part of `network.json` that names the deployment. */
export const toPageSettings = ({ chainId, addresses, isLeaveOnly }: PageDeployment) => ({
  chainId: Number(chainId),
  registry: addresses.registry,
  addresses,
  isLeaveOnly,
})

export type PageSource = PageDeployment & {
  /** Returns the built page. It is called for each request of a file. */
  readonly files: () => Promise<readonly PageFile[]>
  /**
   * The execution clients, in order of preference. Their URLs may contain API keys, so the browser never gets such a
   * URL.
   */
  readonly rpcUrls: readonly string[]
  /** Builds the calls of a balance proof, which the user's wallet sends. It needs a beacon node. */
  readonly buildProofCall?: BuildProofCall
}

/** Handles requests for a page at a loopback address, and rejects all others. Never throws. */
export type PageHandler = (request: IncomingMessage, response: ServerResponse) => void

/** Returns a handler that serves the page, and forwards its JSON-RPC requests to the execution clients. */
export function createPageHandler({ files, rpcUrls, buildProofCall, ...deployment }: PageSource): PageHandler {
  const isLocal = isLocalChain(deployment.chainId)

  const getContent = async (name: string): Promise<string | undefined> => {
    if (name === 'network.json') {
      const canProveBalances = buildProofCall !== undefined
      const walletRpcUrl = isLocal ? rpcUrls.find(isBareLoopbackUrl) : undefined
      return JSON.stringify({ ...toPageSettings(deployment), rpc: 'rpc', walletRpcUrl, canProveBalances })
    }

    return (await files()).find((file) => file.name === name)?.content
  }

  let isProving = false

  const prove = async (
    request: IncomingMessage,
    response: ServerResponse,
    buildCall: BuildProofCall,
  ): Promise<void> => {
    // The response has one JSON object per line: the progress of a slow download, if there is one, and then the result.
    // The early lines also keep the browser from giving up on the request.
    const writeLine = (status: number, payload: object): void => {
      if (!response.headersSent) response.writeHead(status, { ...HEADERS, 'content-type': 'application/x-ndjson' })
      response.write(`${JSON.stringify(payload)}\n`)
    }

    const respond = (status: number, payload: object): void => {
      writeLine(status, payload)
      response.end()
    }

    const proofRequest = parseJson((await readBody(request)) ?? '', proofRequestSchema)
    if (proofRequest === undefined)
      return respond(400, { error: 'the body does not name a withdrawal request by its id' })
    // One proof at a time: a beacon state needs gigabytes of memory.
    if (isProving) return respond(429, { error: 'Another proof is being built. Try again in a few minutes.' })
    isProving = true

    try {
      const call = await buildCall(BigInt(proofRequest.request), (progress) => writeLine(200, { progress }))
      respond(200, { call: call ?? null })
    } catch (error) {
      respond(503, { error: `The balances cannot be proven now: ${getErrorMessage(error)}` })
    } finally {
      isProving = false
    }
  }

  return restrictTo(isFromThisMachine, async (request, response, path) => {
    // Requiring JSON forces a CORS preflight, which fails. So no other website can flood the clients from here.
    if (request.method === 'POST' && request.headers['content-type'] !== 'application/json') {
      return void response.writeHead(415, HEADERS).end('the content type must be application/json')
    }

    if (request.method === 'POST' && path === '/rpc') {
      const body = await readBody(request)
      if (body === undefined) return void response.writeHead(413, HEADERS).end()

      const result = await forwardRpc(body, { rpcUrls, allowSend: isLocal })
      return void response.writeHead(200, { ...HEADERS, 'content-type': 'application/json' }).end(result)
    }

    if (request.method === 'POST' && path === '/proof' && buildProofCall !== undefined)
      return prove(request, response, buildProofCall)
    return sendFile(request, response, path, getContent)
  })
}

/**
 * Returns a handler that serves an operator's status page. That page has no form, no wallet and no access to the chain,
 * so that nobody gets used to signing on a page that an operator serves (docs/trust.md).
 *
 * It does not check the client's address, because a port that Docker publishes is reached from the bridge's. The page
 * shows only what /status tells everybody who can connect.
 */
export function createStatusPageHandler(files: PageSource['files']): PageHandler {
  const getContent = async (name: string): Promise<string | undefined> => {
    const content = (await files()).find((file) => file.name === name)?.content
    // With this attribute, dapp/src/main.tsx renders the status page instead of the app.
    return name === 'index.html' ? content?.replace('id="page"', 'id="page" data-status-only') : content
  }

  return restrictTo(hasLocalHost, (request, response, path) => sendFile(request, response, path, getContent))
}

async function sendFile(
  { method }: IncomingMessage,
  response: ServerResponse,
  path: string,
  getContent: (name: string) => Promise<string | undefined>,
): Promise<void> {
  const name = path === '/' ? 'index.html' : path.slice(1)
  const content = method === 'GET' ? await getContent(name) : undefined
  if (content === undefined) return void response.writeHead(404, HEADERS).end('There is no such page.')
  response
    .writeHead(200, { ...HEADERS, 'content-type': CONTENT_TYPES[extname(name)] ?? 'application/octet-stream' })
    .end(content)
}

function restrictTo(
  isAllowed: (request: IncomingMessage) => boolean,
  handle: (request: IncomingMessage, response: ServerResponse, path: string) => Promise<void>,
): PageHandler {
  const checkAndHandle = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    if (!isAllowed(request)) {
      return void response.writeHead(403, HEADERS).end('Open this page on the machine that serves it, as 127.0.0.1.')
    }

    return handle(request, response, new URL(request.url ?? '/', 'http://localhost').pathname)
  }

  return (request, response) => {
    checkAndHandle(request, response).catch((error: Error) => {
      if (response.headersSent) response.destroy()
      else response.writeHead(503, HEADERS).end(`The page cannot be served: ${error.message}`)
    })
  }
}

/** Whether a URL names this machine and has no path, query or credentials, so that it cannot contain an API key. */
const isBareLoopbackUrl = (url: string): boolean => /^http:\/\/(127\.0\.0\.1|localhost):\d+\/?$/.test(url)
/** With DNS rebinding, another website can reach this port under its own name, which is then in the Host header. */
const hasLocalHost = ({ headers }: IncomingMessage): boolean =>
  /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/.test(headers.host ?? '')
const isFromThisMachine = (request: IncomingMessage): boolean =>
  /^(::ffff:)?127\.|^::1$/.test(request.socket.remoteAddress ?? '') && hasLocalHost(request)

async function readBody(request: IncomingMessage): Promise<string | undefined> {
  const chunks: Buffer[] = []
  let size = 0

  for await (const chunk of request) {
    size += (chunk as Buffer).length
    if (size > MAX_BYTES) return undefined
    chunks.push(chunk as Buffer)
  }

  return Buffer.concat(chunks).toString()
}
