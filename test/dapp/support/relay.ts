import { createHash } from 'node:crypto'
import type { Page, WebSocketRoute } from 'playwright-core'

type Params = Readonly<Record<'topic' | 'message' | 'pairingTopic' | 'sessionTopic', string>> &
  Readonly<Record<'sessionProposal' | 'sessionProposalResponse' | 'sessionSettlementRequest', string>> & { readonly topics: string[] }
type Client = { readonly topics: Set<string>; socket: WebSocketRoute | undefined }
type Stored = { readonly topic: string; readonly message: string; readonly seenBy: Set<Client> }

export const PROJECT_ID = '0123456789abcdef0123456789abcdef'

/**
 * Stands in for WalletConnect's relay, and speaks its JSON-RPC. It keeps each message for the clients that are away. It refuses a client
 * that has no token, or names an unknown project.
 */
export function createRelay() {
  const clients = new Map<string, Client>()
  const mailbox: Stored[] = []
  let nextId = 1
  /** While the relay is down, it loses all that clients send. */
  const faults = { isDown: false }

  const deliver = () => {
    for (const { topic, message, seenBy } of mailbox) {
      for (const client of clients.values()) {
        if (client.socket === undefined || !client.topics.has(topic) || seenBy.has(client)) continue
        seenBy.add(client)
        const params = { id: idOf(topic), data: { topic, message, publishedAt: Date.now() } }
        client.socket.send(JSON.stringify({ jsonrpc: '2.0', id: nextId++, method: 'irn_subscription', params }))
      }
    }
  }
  const answer = (client: Client, method: string, params: Params): unknown => {
    const subscribe = (topic: string) => client.topics.add(topic) && idOf(topic)
    const publish = (topic: string, message: string) => mailbox.push({ topic, message, seenBy: new Set([client]) }) > 0
    switch (method) {
      case 'irn_subscribe':
        return subscribe(params.topic)
      case 'irn_batchSubscribe':
        return params.topics.map(subscribe)
      case 'irn_unsubscribe':
        return client.topics.delete(params.topic)
      case 'irn_publish':
        return publish(params.topic, params.message)
      case 'wc_proposeSession':
        subscribe(params.pairingTopic)
        return publish(params.pairingTopic, params.sessionProposal)
      case 'wc_approveSession':
        subscribe(params.sessionTopic)
        publish(params.pairingTopic, params.sessionProposalResponse)
        return publish(params.sessionTopic, params.sessionSettlementRequest)
      default:
        return undefined
    }
  }
  const accept = (socket: WebSocketRoute) => {
    const query = new URL(socket.url()).searchParams
    const [, claims] = query.get('auth')?.split('.') ?? []
    if (claims === undefined || query.get('projectId') !== PROJECT_ID) return socket.close({ code: 3000, reason: 'Project not found' })
    const { iss } = JSON.parse(Buffer.from(claims, 'base64url').toString())
    const client: Client = { topics: new Set(), socket }
    const known = Object.assign(clients.get(iss) ?? client, client)
    clients.set(iss, known)
    socket.onMessage((text) => {
      if (faults.isDown) return
      // Ids are too large for a number.
      const [{ method, params }, id] = [JSON.parse(String(text)), /"id":("?\d+"?)/.exec(String(text))?.[1]]
      if (method === undefined) return
      const result = answer(known, method, params)
      const said = result === undefined ? { error: { code: -32_601, message: `unknown method ${method}` } } : { result }
      socket.send(`{"id":${id},${JSON.stringify({ jsonrpc: '2.0', ...said }).slice(1)}`)
      deliver()
    })
    return undefined
  }
  return { clients, faults, serve: (page: Page) => page.routeWebSocket(/^wss:\/\/relay\.walletconnect\.org\//, accept) }
}

const idOf = (topic: string): string => createHash('sha256').update(topic).digest('hex')
