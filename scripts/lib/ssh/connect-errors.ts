/** SSH connection errors, each with a hint on how to fix it. */
import type { Duplex } from 'node:stream'
import type { SshRoute } from '../bundle/rendering.ts'
import { describeSshAddress, isPlaceholderAddress } from '../bundle/ssh-route.ts'
import { failed, FailureError, mergeTraits } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'
import { UnusableHostError } from './remote.ts'
import { formatKnownHostsEndpoint, sshKeyFingerprint } from './known-hosts.ts'

/** The endpoint has no pinned key or presented a different one, so the server's identity is unverified. */
export class UntrustedSshHostKeyError extends UnusableHostError {}

const unknownState = 'the current state of the host is unknown'
export const nothingSentMessage = 'nothing was sent to this host'

/** The connection to one of a host's addresses failed. */
class UnreachableError extends FailureError {
  readonly #host: string
  readonly #address: string
  readonly #why: string

  constructor(code: FailureCode, host: string, address: string, reason: string, cause?: unknown) {
    const where = `${host} (${describeSshAddress(address)})`
    const what = `${where} cannot be reached: ${reason}`
    const next = `check that ${host} is up and its sshd is responding`
    const options = { traits: { isCutOff: true }, ...(cause !== undefined && { cause }) }
    super({ code, what, where, now: unknownState, next }, 4, options)
    this.#host = host
    this.#address = address
    this.#why = reason
  }

  reasonAt(host: string, address: string): string {
    return host === this.#host && address === this.#address ? this.#why : this.failure.what
  }
}

/** sshd responded but is temporarily rejecting connections. */
export class SshdTemporaryRejectionError extends UnreachableError {}

export function createSshLoginError(host: string, address: string, user: string, error: unknown): FailureError {
  const { level } = error as { level?: string }
  const text = errorMessageOrCode(error)
  const server = `${host} (${describeSshAddress(address)})`
  const now = 'nothing was changed on this host'
  const details = { now, cause: error, host, errorClass: UnusableHostError, suggests: { identity: true } } as const
  if (level === 'agent') {
    const what = `the ssh-agent did not sign the login to ${server}: ${text}`
    const next = 'unlock the agent and confirm its request, or specify another key with --identity'
    return failed('ssh-login-refused', host, { ...details, what, next })
  }
  if (level === 'client-authentication' || text.includes('authentication methods failed')) {
    const next = `add the public key to ~${user}/.ssh/authorized_keys on ${host}, or specify another key with --identity`
    const what = `${server} refuses the key for ${user}`
    return failed('ssh-login-refused', host, { ...details, what, next, traits: { isDenied: true } })
  }
  if (!text.includes('Too many authentication failures')) return sshEndpointUnreachableError(host, address, text, error)
  return failed('ssh-too-many-keys', host, {
    ...details,
    what: `${server} rejected the first keys offered for ${user} and allows no more attempts (MaxAuthTries in its sshd_config)`,
    next: 'specify the right key with --identity FILE or with IdentityFile in ~/.ssh/config, or remove other keys from the ssh-agent: ssh-add -d FILE',
  })
}

const hostKeyCodes = {
  known: 'host-key-changed',
  unknown: 'host-key-unpinned',
  changed: 'host-key-changed',
  revoked: 'host-key-revoked',
} as const

export function createUntrustedHostKeyError(
  host: string,
  address: string,
  port: number,
  key: Buffer | null,
  keyStatus: keyof typeof hostKeyCodes = 'unknown',
): FailureError {
  const endpoint = isPlaceholderAddress(address) ? describeSshAddress(address) : formatKnownHostsEndpoint(address, port)
  const presented = key === null ? '' : ` (it presents ${sshKeyFingerprint(key)})`
  const what = {
    known: `the host key of ${host} (${endpoint}) was not accepted`,
    unknown: `the host key of ${host} (${endpoint}) is not pinned${presented}`,
    changed: `the host key of ${host} (${endpoint}) does not match the pinned key${presented}; either the host was reinstalled, or this is a man-in-the-middle attack`,
    revoked: `the host key of ${host} (${endpoint}) is revoked${presented}`,
  }[keyStatus]
  const replace = keyStatus === 'changed' ? `; if you know why ${host} has new keys, add --replace ${host}` : ''
  const next = `compare the fingerprint with "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub" on the host's console, then pin it: quorate trust ${host}=SHA256:…${replace}`
  const code = hostKeyCodes[keyStatus]
  const traits = { isDenied: keyStatus === 'changed' }
  const details = { what, now: nothingSentMessage, next, traits, errorClass: UntrustedSshHostKeyError }
  // If no key is pinned, the error names only the endpoint, so the caller tries the next address. If the key is
  // wrong, the error names the host, which stops further attempts.
  return key === null ? failed(code, endpoint, details) : failed(code, host, { ...details, host })
}

export function sshEndpointUnreachableError(host: string, address: string, why: string, cause?: unknown): FailureError {
  return new UnreachableError('host-unreachable', host, address, why, cause)
}

export function createSshdRejectionError(host: string, address: string, reason: string): SshdTemporaryRejectionError {
  return new SshdTemporaryRejectionError('ssh-throttled', host, address, reason)
}

/** Why a connection to this address failed, for a message that already names the host and the address. */
export function describeSshConnectionFailure(error: FailureError, host: string, address: string): string {
  return error instanceof UnreachableError ? error.reasonAt(host, address) : error.failure.what
}

/** `causes`: the error of each address or node that was tried. */
export function hostUnreachableError(
  host: string,
  route: SshRoute,
  reason: string,
  causes: readonly FailureError[] = [],
): FailureError {
  const what = `${host} cannot be reached: ${reason}`
  const where = `${host} (${route.addresses.map(describeSshAddress).join(', ')})`
  const details = { what, traits: { ...mergeTraits(causes), isCutOff: true } }
  const code = causes.find((cause) => cause instanceof UntrustedSshHostKeyError)?.failure.code
  if (code !== undefined)
    return failed(code, where, {
      ...details,
      now: nothingSentMessage,
      next: pinHostKeysHint,
      errorClass: UntrustedSshHostKeyError,
    })
  const isThrottled = causes.some(({ failure }) => failure.code === 'ssh-throttled')
  if (isThrottled) return failed('ssh-throttled', where, { ...details, now: unknownState, next: sshRetryLaterHint })
  const next = `check that ${host} is up and its sshd is responding; if it is permanently lost, deploy and upkeep can skip it with --without ${host} (after a node, also list its guests)`
  return failed('host-unreachable', where, { ...details, now: unknownState, next, suggests: { without: [host] } })
}

/** The hint shown for an error that concerns several SSH host keys. */
export const pinHostKeysHint =
  'run "quorate trust", compare the fingerprints with those on the hosts’ consoles, and pin them'

export function errorMessageOrCode(error: unknown): string {
  if (error instanceof Error && error.message !== '') return error.message
  return String((error as { code?: string }).code ?? error)
}

const sshRetryLaterHint = 'wait a minute and run again'

/**
 * Observed with OpenSSH 9.2 and 10.0. Version 10.0 sends the same text whether MaxStartups was exceeded or the client
 * is blocked.
 */
const refusalBanners = ['Not allowed at this time', 'Exceeded MaxStartups']

const refusalReason = `its sshd is temporarily refusing connections from this machine, because several ended without a login (PerSourcePenalties in sshd_config) or too many are waiting to log in (MaxStartups); ${sshRetryLaterHint}`

/**
 * Detects the line that sshd sends before the protocol starts when it rejects a client. The SSH library discards it.
 * Call this in the same event loop turn in which the library starts reading the socket. The returned function gives the
 * reason for the rejection, or null if sshd sent none.
 */
export function listenForSshdRefusal(sock: Duplex): () => string | null {
  let received = ''
  const onData = (chunk: Buffer) => {
    received += chunk.toString('latin1', 0, 100)
    if (received.includes('SSH-') || received.length >= 100) sock.off('data', onData)
  }
  sock.on('data', onData)
  return () => (refusalBanners.some((text) => received.startsWith(text)) ? refusalReason : null)
}
