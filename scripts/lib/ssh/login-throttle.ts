/** Limits the number of concurrent logins to one sshd. */
import pLimit, { type LimitFunction } from 'p-limit'

/**
 * From the tenth pending login, sshd drops connections at random (sshd_config(5), MaxStartups 10:30:100), and each
 * guest needs its own connection to its node. Two slots are left for other clients.
 */
const maxPendingLogins = 8

interface EndpointQueue {
  readonly limit: LimitFunction
  /** The number of consecutive attempts that got no response. */
  consecutiveFailures: number
  lastError: unknown
}

/** Calls `connect` as soon as the endpoint has a free slot. */
export type SshLoginThrottle = <T>(endpoint: string, connect: () => Promise<T>) => Promise<T>

/**
 * `isUnreachable` says whether an error means that the endpoint did not respond. If `maxPendingLogins` attempts fail
 * that way while a caller is queued, the caller gets the same error without trying.
 */
export function createSshLoginThrottle(isUnreachable: (error: unknown) => boolean): SshLoginThrottle {
  const queues = new Map<string, EndpointQueue>()
  return async (endpoint, connect) => {
    const queue: EndpointQueue = queues.get(endpoint) ?? {
      limit: pLimit(maxPendingLogins),
      consecutiveFailures: 0,
      lastError: null,
    }
    queues.set(endpoint, queue)
    const failuresBefore = queue.consecutiveFailures
    return await queue.limit(async () => {
      // Another attempt would take just as long and fail in the same way.
      if (queue.consecutiveFailures - failuresBefore >= maxPendingLogins) throw queue.lastError
      try {
        const result = await connect()
        queue.consecutiveFailures = 0
        return result
      } catch (error) {
        if (isUnreachable(error)) {
          queue.consecutiveFailures += 1
          queue.lastError = error
        }
        throw error
      }
    })
  }
}
