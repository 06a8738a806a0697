/** Sets up SSH access from a command's options by loading the pinned host keys and the login key. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { SshRoute } from '../../bundle/rendering.ts'
import { usageError } from '../../failure.ts'
import { parseKnownHosts, type KnownHosts } from '../known-hosts.ts'
import type { SshHostConnector, SshConnectOptions } from '../remote.ts'
import { findUnsupportedKeyKind, privateKeyHasPassphrase } from '../private-key.ts'
import { refuseRunWithoutLoginKey, unsupportedKey } from '../login-keys.ts'
import { openUserSshConfig } from '../user-config.ts'
import { createSshHostKeyScanner, type HostKeyScanner } from '../key-scan.ts'
import { createSshConnector } from '../connector.ts'

export interface SshAccessOptions {
  /** The lab's folder. */
  readonly lab: string
  /** The path of a private key. Defaults to the keys that ssh would use. */
  readonly identity?: string | undefined
  /** The path of the pinned host keys. Defaults to known_hosts in the lab's folder. */
  readonly knownHosts?: string | undefined
  /** Receives the warnings about the user's SSH configuration. */
  readonly onWarning?: ((warning: string) => void) | undefined
}

/** `agent` is the socket of an ssh-agent, if there is one. Throws a FailureError (exit 2) if a file cannot be read. */
export async function createConnectorFromOptions(
  routes: PerHost<SshRoute>,
  options: SshAccessOptions,
  agent: string | undefined,
): Promise<SshHostConnector> {
  const access = { routes, knownHosts: await readKnownHosts(options), ...(await loadUserAccess(options, agent)) }
  await refuseRunWithoutLoginKey(access)
  return createSshConnector(access)
}

/**
 * Creates a host key scanner. `known` has the pinned keys of the jump nodes. The scanner logs in only to jump nodes, so
 * without a login key it can still scan all directly reachable hosts.
 */
export async function createKeyScannerFromCliOptions(
  routes: PerHost<SshRoute>,
  known: KnownHosts,
  options: SshAccessOptions,
  agent: string | undefined,
): Promise<HostKeyScanner> {
  return createSshHostKeyScanner({ routes, knownHosts: known, ...(await loadUserAccess(options, agent)) })
}

async function loadUserAccess(options: SshAccessOptions, agent: string | undefined) {
  const userConfig = openUserSshConfig(process.env, options.onWarning)
  return { identity: await loadIdentity(options.identity, agent), jumpAgent: agent, userConfig }
}

export function knownHostsPath({ knownHosts, lab }: Pick<SshAccessOptions, 'knownHosts' | 'lab'>): string {
  return knownHosts ?? join(lab, 'known_hosts')
}

async function readKnownHosts(options: SshAccessOptions): Promise<KnownHosts> {
  const file = knownHostsPath(options)
  const text = await readFile(file, 'utf8').catch((cause: NodeJS.ErrnoException) => {
    const isMissing = cause.code === 'ENOENT'
    const what = isMissing
      ? `no SSH host keys are pinned yet, because ${file} does not exist`
      : `the pinned host keys cannot be read: ${cause.message}`
    const next = 'run "quorate trust" to see the keys of all hosts and pin those that you have verified'
    throw usageError(isMissing ? 'known-hosts-missing' : 'known-hosts-unreadable', file, { what, next, cause })
  })
  return parseKnownHostsFile(text, file)
}

/** Like `parseKnownHosts`, but throws a FailureError (exit 2) that names the file if a line is malformed. */
export function parseKnownHostsFile(text: string, file: string): KnownHosts {
  try {
    return parseKnownHosts(text)
  } catch (cause) {
    const what = (cause as Error).message
    throw usageError('known-hosts-malformed', file, { what, next: 'fix or remove that line', cause })
  }
}

async function loadIdentity(file: string | undefined, agent = ''): Promise<SshConnectOptions['identity']> {
  if (file === undefined) return { agent }
  const privateKey = await readFile(file, 'utf8').catch((cause: Error) => {
    const what = `the key cannot be read: ${cause.message}`
    throw usageError('ssh-key-unreadable', file, { what, next: 'specify a readable file', cause })
  })
  const kind = findUnsupportedKeyKind(privateKey)
  if (kind !== null) throw usageError('ssh-key-unsupported', file, unsupportedKey('this file', kind))
  if (!/^-----BEGIN [A-Z ]*PRIVATE KEY-----/.test(privateKey)) {
    const next = 'specify the private key, not the file that ends in .pub'
    throw usageError('ssh-key-invalid', file, { what: 'this file is not a private key', next })
  }
  if (privateKeyHasPassphrase(privateKey)) {
    const what = 'the key has a passphrase, and quorate does not prompt for passphrases'
    const next = `add the key to an ssh-agent (ssh-add ${file}) and omit --identity, or specify a key without a passphrase`
    throw usageError('ssh-key-encrypted', file, { what, next })
  }
  return { privateKey, file }
}
