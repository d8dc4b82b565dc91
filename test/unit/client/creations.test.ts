import assert from 'node:assert/strict'
import { it } from 'node:test'
import { findCreations } from '#client/deployment/creations.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'

it('findCreations throws HISTORY_PRUNED, instead of finding nothing, if the node has pruned the blocks', async (t) => {
  for (const pruned of [{ error: { code: 4444, message: 'pruned history unavailable' } }, { result: null }]) {
    const client = new TestServer((_, response, body) => {
      const { id, method } = JSON.parse(body)
      sendJson(response, { jsonrpc: '2.0', id, ...(method === 'eth_getBlockByNumber' ? pruned : { result: '0x99' }) })
    })
    await client.start()

    const provider = await connectProvider(client.url)
    t.after(() => {
      provider.destroy()
      return client.stop()
    })
    await assert.rejects(findCreations(provider, { addresses: [`0x${'11'.repeat(20)}`], fromBlock: 7 }), {
      code: 'HISTORY_PRUNED',
    })
  }
})
