/**
 * The `reconnectOnError` option of every Redis connection. A failover turns the old primary into a replica without
 * closing its connections, and only a new connection reaches the new primary.
 */
export const reconnectOnError = ({ message }: Error): boolean => message.includes('READONLY')
