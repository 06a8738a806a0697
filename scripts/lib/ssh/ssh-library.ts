/** Loads the ssh2 library, and adapts its callbacks. */
import { createRequire } from 'node:module'
import type { Client, createAgent, utils } from 'ssh2'

interface Ssh2 {
  readonly Client: typeof Client
  readonly createAgent: typeof createAgent
  readonly parseKey: typeof utils.parseKey
}

let loaded: Ssh2 | null = null

/**
 * Loads ssh2 lazily, once the first socket is open, so that loading overlaps with the equally slow start of the host's
 * sshd. Only the needed modules are loaded, because the package also contains a server and HTTP agents.
 */
export function loadSsh2(): Ssh2 {
  return (loaded ??= {
    Client: createRequire(import.meta.url)('ssh2/lib/client.js') as typeof Client,
    ...(createRequire(import.meta.url)('ssh2/lib/agent.js') as Pick<Ssh2, 'createAgent'>),
    ...(createRequire(import.meta.url)('ssh2/lib/protocol/keyParser.js') as Pick<Ssh2, 'parseKey'>),
  })
}

/** Whether the server has refused another session on a connection, as sshd does beyond its MaxSessions. */
export function isChannelRefusal(error: unknown): boolean {
  return error instanceof Error && error.message.includes('Channel open failure')
}

/** Turns a call with an error-first callback into a promise. */
export function callbackToPromise<T = void>(
  start: (done: (error?: Error | null, value?: T) => void) => unknown,
): Promise<T> {
  return new Promise((resolve, reject) => {
    start((error, value) => (error ? reject(error) : resolve(value as T)))
  })
}
