// Imitates a signer process in a thread. It answers each call with the bytes of its first argument.
import type { AddressInfo } from 'node:net'
import { createServer } from 'node:tls'
import { parentPort, workerData } from 'node:worker_threads'
import type { Request } from '#operator/adapters/remote-signer/calls.ts'
import { ENCRYPTION, onLines } from '#operator/adapters/remote-signer/channel.ts'
import { decodeLine, encodeLine } from '#operator/adapters/remote-signer/codec.ts'

const server = createServer({ ...ENCRYPTION, pskCallback: () => workerData }, (socket) => {
  socket.write(`${encodeLine({ id: 0, result: { producers: [{}] } })}\n`)
  onLines(socket.setNoDelay(true).on('error', Boolean), (line) => {
    const { id, args } = decodeLine(line) as Request
    // The second line ends the caller's wait, if the first one does not.
    const rest = (args[0] as Uint8Array).subarray(1)
    socket.write(
      Buffer.concat([Buffer.from(`{"id":${id},`), rest, Buffer.from(`\n${encodeLine({ id, result: 'lost' })}\n`)]),
    )
  })
})
server.listen(0, '127.0.0.1', () => parentPort?.postMessage((server.address() as AddressInfo).port))
