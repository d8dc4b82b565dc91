// Is loaded into an operator with `--import`. All circuits then lose the messages of duties, but still answer pings, so
// they are never replaced. That is the worst that Byzantine relays can do. SIGWINCH also ends the forwarding.
import { Peer } from '#operator/adapters/p2p/peer.ts'

let isForwarding = true
process.on('SIGWINCH', () => {
  isForwarding = false
})

const { send } = Peer.prototype

Peer.prototype.send = function sendUnlessCut(channel, envelope, options) {
  const isCut = channel === 'duty' && this.active?.direct !== true
  if (!isCut && (isForwarding || !options?.isCopy)) send.call(this, channel, envelope, options)
}
