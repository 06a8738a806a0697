/** SSH connection errors, each with a hint on how to fix it. */
import type { SshRoute } from '../bundle/rendering.ts'
import { describeSshAddress, isPlaceholderAddress } from '../bundle/ssh-route.ts'
import { HostRespondedButUnusableError } from './reachable-host-error.ts'
import { failed, FailureError } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'
import { formatKnownHostsEndpoint, sshKeyFingerprint } from './known-hosts.ts'
import { sshRetryLaterHint } from './refusal-banner.ts'

/** The endpoint has no pinned key or presented a different one, so the server's identity is unverified. */
export class UntrustedSshHostKeyError extends HostRespondedButUnusableError {}

/** The connection to one of a host's addresses failed. */
class UnreachableError extends FailureError {
  readonly #host: string
  readonly #address: string
  readonly #why: string

  constructor(code: FailureCode, host: string, address: string, reason: string, cause?: unknown) {
    const failure = {
      code,
      what: `${host} (${describeSshAddress(address)}) cannot be reached: ${reason}`,
      where: `${host} (${describeSshAddress(address)})`,
      now: 'the current state of the host is unknown',
      next: `check that ${host} is up and its sshd is responding`,
    }
    super(failure, 4, cause === undefined ? undefined : { cause })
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
  if (level === 'client-authentication' || level === 'agent' || text.includes('authentication methods failed')) {
    return failed('ssh-login-refused', host, {
      what:
        level === 'agent'
          ? `the ssh-agent did not sign the login to ${host} (${describeSshAddress(address)}): ${text}`
          : `${host} (${describeSshAddress(address)}) refuses the key for ${user}`,
      now: 'nothing was changed on this host',
      next: `${level === 'agent' ? 'unlock the agent and confirm its request' : `add the public key to ~${user}/.ssh/authorized_keys on ${host}`}, or specify another key with --identity`,
      cause: error,
      host,
      errorClass: HostRespondedButUnusableError,
    })
  }
  if (text.includes('Too many authentication failures')) {
    return failed('ssh-too-many-keys', host, {
      what: `${host} (${describeSshAddress(address)}) rejected the first keys offered for ${user} and allows no more attempts (MaxAuthTries in its sshd_config)`,
      now: 'nothing was changed on this host',
      next: 'specify the right key with --identity FILE or with IdentityFile in ~/.ssh/config, or remove other keys from the ssh-agent: ssh-add -d FILE',
      cause: error,
      host,
      errorClass: HostRespondedButUnusableError,
    })
  }
  return sshEndpointUnreachableError(host, address, text, error)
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
  keyStatus: 'known' | 'changed' | 'unknown' | 'revoked' = 'unknown',
): UntrustedSshHostKeyError {
  const endpoint = isPlaceholderAddress(address) ? describeSshAddress(address) : formatKnownHostsEndpoint(address, port)
  const presented = key === null ? '' : ` (it presents ${sshKeyFingerprint(key)})`
  const what = {
    known: `the host key of ${host} (${endpoint}) was not accepted`,
    unknown: `the host key of ${host} (${endpoint}) is not pinned${presented}`,
    changed: `the host key of ${host} (${endpoint}) does not match the pinned key${presented}; either the host was reinstalled, or this is a man-in-the-middle attack`,
    revoked: `the host key of ${host} (${endpoint}) is revoked${presented}`,
  }[keyStatus]
  const replace = keyStatus === 'changed' ? `; if you know why ${host} has new keys, add --replace ${host}` : ''
  return new UntrustedSshHostKeyError(
    {
      code: hostKeyCodes[keyStatus],
      what,
      // If no key is pinned, the error names only the endpoint, so the caller tries the next address. If the key is
      // wrong, the error names the host, which stops further attempts.
      where: key === null ? endpoint : host,
      now: 'nothing was sent to this host',
      next: `compare the fingerprint with "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub" on the host's console, then pin it: quorate trust ${host}=SHA256:…${replace}`,
    },
    4,
    key === null ? undefined : { host },
  )
}

export function sshEndpointUnreachableError(
  host: string,
  address: string,
  reason: string,
  cause?: unknown,
): FailureError {
  return new UnreachableError('host-unreachable', host, address, reason, cause)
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
  const code = causes.find((cause) => cause instanceof UntrustedSshHostKeyError)?.failure.code
  if (code !== undefined)
    return failed(code, where, {
      what,
      now: 'nothing was sent to this host',
      next: pinHostKeysHint,
      errorClass: UntrustedSshHostKeyError,
    })
  const isThrottled = causes.some(({ failure }) => failure.code === 'ssh-throttled')
  return failed(isThrottled ? 'ssh-throttled' : 'host-unreachable', where, {
    what,
    now: 'the current state of the host is unknown',
    next: isThrottled
      ? sshRetryLaterHint
      : `check that ${host} is up and its sshd is responding; if it is permanently lost, deploy and upkeep can skip it with --without ${host} (after a node, also list its guests)`,
  })
}

/** The hint shown for an error that concerns several SSH host keys. */
export const pinHostKeysHint =
  'run "quorate trust", compare the fingerprints with those on the hosts’ consoles, and pin them'

export function errorMessageOrCode(error: unknown): string {
  return error instanceof Error && error.message !== ''
    ? error.message
    : String((error as { code?: string }).code ?? error)
}
