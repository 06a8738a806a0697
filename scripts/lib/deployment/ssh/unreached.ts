/** Why a host could not be reached, in words that say what to do. */
import type { Way } from '../../bundle/rendering.ts'
import { AnsweredError } from './answered.ts'
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { placeOf, fingerprintOf } from './known-hosts.ts'
import { waitABit } from './greeting.ts'

/** No key is pinned for the place, or another one was shown: nobody knows who answers there. */
export class HostKeyError extends AnsweredError {}

/** One address of a host gave no connection. */
class UnreachableError extends FailureError {
  readonly #host: string
  readonly #address: string
  readonly #why: string

  constructor(code: FailureCode, host: string, address: string, why: string, cause?: unknown) {
    const failure = {
      code,
      what: `${host} (${address}) cannot be reached: ${why}`,
      where: `${host} (${address})`,
      now: 'what it does now is not known',
      next: `look whether ${host} is up and its sshd answers`,
    }
    super(failure, 4, cause === undefined ? undefined : { cause })
    this.#host = host
    this.#address = address
    this.#why = why
  }

  reasonAt(host: string, address: string): string {
    return host === this.#host && address === this.#address ? this.#why : this.failure.what
  }
}

/** sshd answered, and lets nobody in at the moment. */
export class TurnedAwayError extends UnreachableError {}

export function refusal(host: string, address: string, user: string, error: unknown): FailureError {
  const { level } = error as { level?: string }
  const text = plain(error)
  if (level === 'client-authentication' || text.includes('authentication methods failed')) {
    return new AnsweredError(
      {
        code: 'ssh-login-refused',
        what: `${host} (${address}) refuses the key for ${user}`,
        where: host,
        now: 'nothing was changed on it',
        next: `add the public key to ~${user}/.ssh/authorized_keys on ${host}, or name another one with --identity`,
      },
      4,
      { cause: error, host },
    )
  }
  if (text.includes('Too many authentication failures')) {
    return new AnsweredError(
      {
        code: 'ssh-too-many-keys',
        what: `${host} (${address}) refuses the first keys that it was shown for ${user}, and looks at no more (MaxAuthTries in its sshd_config)`,
        where: host,
        now: 'nothing was changed on it',
        next: 'name the key that it lets in with --identity FILE, or take others out of the ssh-agent: ssh-add -d FILE',
      },
      4,
      { cause: error, host },
    )
  }
  return notReached(host, address, text, error)
}

const hostKeyCodes = {
  known: 'host-key-changed',
  unknown: 'host-key-unpinned',
  changed: 'host-key-changed',
  revoked: 'host-key-revoked',
} as const

export function unknownKey(
  host: string,
  address: string,
  port: number,
  key: Buffer | null,
  judgement: 'known' | 'changed' | 'unknown' | 'revoked' = 'unknown',
): HostKeyError {
  const place = placeOf(address, port)
  const shown = key === null ? '' : `, it shows ${fingerprintOf(key)}`
  const what = {
    known: `the key of ${host} (${place}) was not accepted`,
    unknown: `the key of ${host} (${place}) is not pinned${shown}`,
    changed: `the key of ${host} (${place}) is not the pinned one${shown}: it was installed anew, or somebody stands in between`,
    revoked: `the key of ${host} (${place}) is revoked${shown}`,
  }[judgement]
  return new HostKeyError(
    {
      code: hostKeyCodes[judgement],
      what,
      // Another address may be pinned; a key that is not the pinned one ends it.
      where: key === null ? place : host,
      now: 'nothing was sent to it',
      next: `compare with "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub" on the host's own console, then pin it: quorate trust ${host}=SHA256:…`,
    },
    4,
    key === null ? undefined : { host },
  )
}

export function notReached(host: string, address: string, why: string, cause?: unknown): FailureError {
  return new UnreachableError('host-unreachable', host, address, why, cause)
}

export function turnedAway(host: string, address: string, why: string): TurnedAwayError {
  return new TurnedAwayError('ssh-throttled', host, address, why)
}

/** Why a connection to this address failed, for a message that already names the host and the address. */
export function connectionFailureReason(error: FailureError, host: string, address: string): string {
  return error instanceof UnreachableError ? error.reasonAt(host, address) : error.failure.what
}

/** `causes`: the error of each address or node that was tried. */
export function away(host: string, way: Way, why: string, causes: readonly FailureError[] = []): FailureError {
  const what = `${host} cannot be reached: ${why}`
  const where = `${host} (${way.addresses.join(', ')})`
  const code = causes.find((cause) => cause instanceof HostKeyError)?.failure.code
  if (code !== undefined)
    return new HostKeyError({ code, what, where, now: 'nothing was sent to it', next: pinning }, 4)
  const isThrottled = causes.some(({ failure }) => failure.code === 'ssh-throttled')
  return new FailureError(
    {
      code: isThrottled ? 'ssh-throttled' : 'host-unreachable',
      what,
      where,
      now: 'what it does now is not known',
      next: isThrottled
        ? waitABit
        : `look whether ${host} is up and its sshd answers; a host that is lost for good is left out with --without ${host}`,
    },
    4,
  )
}

/** For several keys at once. */
export const pinning =
  'compare the keys that "quorate trust" shows with what the hosts’ own consoles say, and pin them with it'

export function plain(error: unknown): string {
  return error instanceof Error && error.message !== ''
    ? error.message
    : String((error as { code?: string }).code ?? error)
}
