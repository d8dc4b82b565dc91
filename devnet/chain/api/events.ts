import type { Endpoints, routes } from '@lodestar/api'
import type { ApplicationMethods } from '@lodestar/api/server'
import type { ApiContext } from './context.ts'

/**
 * Serves the event stream. Sends each event of the chain to the clients that asked for its topic.
 */
export function createEventMethods({ chain }: ApiContext): ApplicationMethods<Endpoints['events']> {
  return {
    async eventstream({ topics, signal, onEvent }) {
      const listener = (event: routes.events.BeaconEvent): void => {
        if (topics.includes(event.type)) onEvent(event)
      }

      chain.emitter.on('event', listener)
      signal.addEventListener('abort', () => chain.emitter.off('event', listener), { once: true })
    },
  }
}
