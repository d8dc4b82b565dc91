import type { HardhatPlugin } from 'hardhat/types/plugins'

/** Methods that mine a block. Its time is the one that was set, or it depends on the machine's clock. */
const MINES = new Set(['eth_sendTransaction', 'eth_sendRawTransaction', 'evm_mine', 'hardhat_mine'])

/**
 * On the network of our tests, `default`, each block comes one second after its parent unless its time was set, so that a
 * test of a deadline does not depend on the machine's speed. `evm_increaseTime` would have no effect there, so it
 * fails. The networks for users, `node` and `fork`, keep Hardhat's own clock.
 */
export const fixBlockTimes: HardhatPlugin = {
  id: 'open-pools:steady-chains',
  hookHandlers: {
    network: async () => ({
      default: async () => {
        const timed = new WeakSet<object>()
        return {
          async onRequest(context, connection, request, next) {
            if (connection.networkName !== 'default') return next(context, connection, request)

            if (request.method === 'evm_increaseTime')
              throw new Error(
                'evm_increaseTime does not work on the "default" network. Use networkHelpers.time.increase.',
              )

            const { provider } = connection

            if (request.method === 'evm_setNextBlockTimestamp') timed.add(provider)
            else if (request.method === 'evm_revert') timed.delete(provider)
            else if (MINES.has(request.method) && !timed.delete(provider)) {
              const latest = (await provider.request({
                method: 'eth_getBlockByNumber',
                params: ['latest', false],
              })) as {
                readonly timestamp: string
              }
              await provider.request({ method: 'evm_setNextBlockTimestamp', params: [Number(latest.timestamp) + 1] })
              timed.delete(provider)
            }

            return next(context, connection, request)
          },
        }
      },
    }),
  },
}
