import { createRequire } from 'node:module'
import type { Client, createAgent, utils } from 'ssh2'

interface Ssh2 {
  readonly Client: typeof Client
  readonly createAgent: typeof createAgent
  readonly parseKey: typeof utils.parseKey
}

/**
 * Loads ssh2 lazily, after the first host is dialled, because the host's sshd takes about as long to start and the two
 * overlap. Only the needed modules are loaded, since the package also contains a server and HTTP agents.
 */
export function loadSsh2(): Ssh2 {
  return (loaded ??= {
    Client: createRequire(import.meta.url)('ssh2/lib/client.js') as typeof Client,
    ...(createRequire(import.meta.url)('ssh2/lib/agent.js') as Pick<Ssh2, 'createAgent'>),
    ...(createRequire(import.meta.url)('ssh2/lib/protocol/keyParser.js') as Pick<Ssh2, 'parseKey'>),
  })
}

let loaded: Ssh2 | null = null
