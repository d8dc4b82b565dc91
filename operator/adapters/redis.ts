import type { RedisOptions } from 'ioredis'

/** The options that make a Redis connection recover by itself. BullMQ copies them to its blocking connections. */
export const RECONNECT_OPTIONS = {
  // A failover turns the old primary into a replica without closing its connections, and only a new connection reaches
  // the new primary.
  reconnectOnError: ({ message }: Error): boolean => message.includes('READONLY'),
  // Otherwise a silent connection stays open until the kernel gives up, after about 15 minutes. These milliseconds count
  // only while a reply is due, and must outlast BullMQ's blocking reads, which take up to 10 s.
  socketTimeout: 15_000,
} as const satisfies RedisOptions
