/** Decides whether one of the keys that a server presents is verified. Runs before the login. */
import { formatKnownHostsEndpoint, sshKeyFingerprint, sshKeyType, type KnownHosts } from '../../ssh/known-hosts.ts'
import type { ServerArgument } from './server-argument.ts'
import { serverError } from './server-failures.ts'

export interface HostKeyVerifiers {
  /** The user's own known_hosts, and its path. */
  readonly knownHosts: KnownHosts
  readonly file: string
  /** Null if there is no terminal. */
  readonly ask: ((question: string) => Promise<string | null>) | null
}

/**
 * A fingerprint argument decides first, then known_hosts, then the user. A key that contradicts known_hosts is never
 * offered for confirmation. Throws a FailureError (exit 4) if no key is verified.
 */
export async function verifyServerHostKey(
  { label, login, fingerprint }: ServerArgument,
  presented: readonly Buffer[],
  { knownHosts, file, ask }: HostKeyVerifiers,
): Promise<Buffer> {
  const pinned = knownHosts.keysFor(login.address, login.port)
  const [first] = presented
  if (first === undefined)
    throw serverError('host-key-unpinned', login, `${label} has no usable host key`, 'run "ssh-keygen -A" on it')
  const revoked = presented.find((key) => pinned.checkKey(key) === 'revoked')
  if (revoked !== undefined) {
    const what = `the host key ${sshKeyFingerprint(revoked)} of ${label} is revoked in ${file}`
    const next = 'generate new keys as root on the server: rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh'
    throw serverError('host-key-revoked', login, what, next)
  }
  const shown = sshKeyFingerprint(first)
  const keygen = `ssh-keygen -lf /etc/ssh/ssh_host_${/ed25519|ecdsa|rsa/.exec(sshKeyType(first))?.[0] ?? '*'}_key.pub`
  const next = `run "${keygen}" on the server's console, and append the fingerprint that it prints: --server ${label}=SHA256:…`
  if (fingerprint !== null) {
    const key = presented.find((candidate) => sshKeyFingerprint(candidate) === fingerprint)
    if (key !== undefined) return key
    throw serverError('fingerprint-mismatch', login, `${label} presents ${shown}, not ${fingerprint}`, next)
  }
  const trusted = presented.find((key) => pinned.checkKey(key) === 'known')
  if (trusted !== undefined) return trusted
  if (pinned.keys.length > 0) {
    const what = `${label} presents ${shown}, but ${file} has a different key for it; either the server was reinstalled, or this is a man-in-the-middle attack`
    throw serverError('host-key-changed', login, what, next)
  }
  const answer = await ask?.(
    `${formatKnownHostsEndpoint(login.address, login.port)} presents the host key ${shown}.\nRun "${keygen}" on the server's console. Does it print the same? Type yes, or paste its output: `,
  )
  if (answer?.trim().toLowerCase() === 'yes' || answer?.split(/\s+/).includes(shown) === true) return first
  throw serverError('host-key-unpinned', login, `the host key of ${label} is not verified`, next)
}
