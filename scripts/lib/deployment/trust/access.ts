/** From what a verb was called with to connections: the pinned keys, and the key to log in with. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { Way } from '../../bundle/rendering.ts'
import { wrongUsage, FailureError } from '../../failure.ts'
import { parseKnownHosts, type KnownHosts } from '../ssh/known-hosts.ts'
import type { Connect, ConnectOptions } from '../ssh/remote.ts'
import { hasPassphrase } from '../ssh/private-key.ts'
import { keyReader } from '../ssh/key-reader.ts'
import { connector } from '../ssh/connector.ts'

export interface AccessOptions {
  /** The lab's folder. */
  readonly lab: string
  /** File of a private key; without it the agent is asked. */
  readonly identity?: string | undefined
  /** File of pinned keys; known_hosts in the lab's folder without it. */
  readonly knownHosts?: string | undefined
}

/** `agent`: the socket of an ssh-agent, where there is one. Throws a FailureError (exit 2) for what cannot be read. */
export async function access(ways: PerHost<Way>, options: AccessOptions, agent: string | undefined): Promise<Connect> {
  return connector({ ways, knownHosts: await pinned(options), identity: await identityOf(options, agent) })
}

/**
 * What asks hosts for their keys. `known`: who may be gone through. A key to log in with is needed for that only, so where there is none just the
 * hosts behind others are not asked.
 */
export async function keyAccess(
  ways: PerHost<Way>,
  known: KnownHosts,
  options: AccessOptions,
  agent: string | undefined,
): Promise<ReturnType<typeof keyReader>> {
  const identity = await identityOf(options, agent).catch((error: unknown) => {
    if (error instanceof FailureError && options.identity === undefined) return error
    throw error
  })
  if (!(identity instanceof FailureError)) return keyReader({ ways, knownHosts: known, identity })
  const read = keyReader({ ways, knownHosts: known, identity: { agent: '' } })
  return (host, way) => (way.via.length === 0 ? read(host, way) : Promise.reject(identity))
}

/** Where the hosts' keys are pinned. */
export function pinFileOf({ knownHosts, lab }: Pick<AccessOptions, 'knownHosts' | 'lab'>): string {
  return knownHosts ?? join(lab, 'known_hosts')
}

async function pinned(options: AccessOptions): Promise<KnownHosts> {
  const file = pinFileOf(options)
  const text = await readFile(file, 'utf8').catch((error: unknown) => {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT'
    throw wrongUsage(
      isMissing ? 'known-hosts-missing' : 'known-hosts-unreadable',
      isMissing
        ? `no host's SSH key is pinned yet: there is no ${file}`
        : `the hosts' pinned keys cannot be read: ${messageOf(error)}`,
      file,
      '"quorate trust" shows the keys of all hosts, and pins those that you have compared',
      error,
    )
  })
  return pinsIn(text, file)
}

/** Reads the text of a known_hosts file. Throws a FailureError (exit 2) for a line that cannot be read. */
export function pinsIn(text: string, file: string): KnownHosts {
  try {
    return parseKnownHosts(text)
  } catch (error) {
    throw wrongUsage('known-hosts-malformed', messageOf(error), file, 'fix or remove that line', error)
  }
}

async function identityOf({ identity }: AccessOptions, agent: string | undefined): Promise<ConnectOptions['identity']> {
  if (identity === undefined) {
    if (agent !== undefined && agent !== '') return { agent }
    throw wrongUsage(
      'ssh-key-missing',
      'there is no key to log in with',
      '--identity',
      'name a private key with --identity FILE, or start an ssh-agent',
    )
  }
  const privateKey = await readFile(identity, 'utf8').catch((error: unknown) => {
    throw wrongUsage(
      'ssh-key-unreadable',
      `the key cannot be read: ${messageOf(error)}`,
      identity,
      'name a file that you may read',
      error,
    )
  })
  if (!/^-----BEGIN [A-Z ]*PRIVATE KEY-----/.test(privateKey)) {
    throw wrongUsage(
      'ssh-key-invalid',
      'this is no private key',
      identity,
      'name the private half, not the one that ends in .pub',
    )
  }
  if (hasPassphrase(privateKey)) {
    const next = `let an ssh-agent ask for it (ssh-add ${identity}) and leave --identity out, or name a key without one`
    throw wrongUsage('ssh-key-encrypted', 'the key has a passphrase, and quorate asks for none', identity, next)
  }
  return { privateKey }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
