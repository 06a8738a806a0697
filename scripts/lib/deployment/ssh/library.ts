import { createRequire } from 'node:module'
import type { Client, createAgent, utils } from 'ssh2'

interface Ssh2 {
  readonly Client: typeof Client
  readonly createAgent: typeof createAgent
  readonly parseKey: typeof utils.parseKey
}

/**
 * Loaded when the first host has been dialled, and not before: its sshd takes about as long to start, and does so meanwhile. By its parts, for the whole
 * has a server and agents for HTTP, too.
 */
export function ssh2(): Ssh2 {
  return (loaded ??= {
    Client: createRequire(import.meta.url)('ssh2/lib/client.js') as typeof Client,
    ...(createRequire(import.meta.url)('ssh2/lib/agent.js') as Pick<Ssh2, 'createAgent'>),
    ...(createRequire(import.meta.url)('ssh2/lib/protocol/keyParser.js') as Pick<Ssh2, 'parseKey'>),
  })
}

let loaded: Ssh2 | null = null
