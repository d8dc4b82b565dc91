// Keeps idle connections of the execution client open. Node's server closes them after five
// seconds. On a busy machine it closes them late, when the next request is already on its way. That
// request would get no answer.
import { Server } from 'node:http'

const { listen } = Server.prototype

Server.prototype.listen = function listenWithoutTimeouts(...args) {
  // 0 means for ever. All clients are on this machine.
  this.keepAliveTimeout = 0
  this.headersTimeout = 0
  this.requestTimeout = 0
  return listen.apply(this, args)
}
