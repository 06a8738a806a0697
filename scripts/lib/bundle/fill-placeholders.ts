/** Replaces a text's placeholders with their values, in memory, when a step is staged. */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import type { Id, SecretPlaceholder, SecretKind, FileContent } from '../../../renderers/renderer.ts'
import { findWholeFileSecret, isOwnFileSecret } from '../../../renderers/shared/model/whole-file-secret.ts'
import { failed, type FailureError } from '../failure.ts'
import { getOwn } from '../../../renderers/shared/collections.ts'
import { quoteForDotenv } from './dotenv-quoting.ts'
import { decodeBinaryFile, isPemPlaceholder, isX25519Key, maxSecretBytes } from './text.ts'

/** Provides the values of secrets. */
export interface SecretValueProvider {
  /** Returns the value as stored. Throws a FailureError if there is none. */
  value(id: Id, kind: SecretKind, half: SecretPlaceholder['half']): string
  /** All values returned so far, longest first. Logs must mask these. */
  usedValues(): readonly string[]
  /** Whether the secret has a value. If this method is absent, every requested secret has one. */
  has?(id: Id): boolean
  /**
   * Returns the SHA-256 of a private key that was generated on its host and stays there. Absent if there are no such
   * keys.
   */
  hashOnHost?(id: Id): string
}

/** Like `fillPlaceholders`, for a file that may be binary. */
export function buildFileBytes(
  content: FileContent,
  secrets: SecretValueProvider,
  serials: Readonly<Record<Id, number>>,
): Buffer {
  return decodeBinaryFile(content) ?? Buffer.from(fillPlaceholders(content, secrets, serials))
}

/**
 * Returns the text that is written to the host. `serials` maps each serial's name to the number to write, which is the
 * live cluster's value + 1. Throws a FailureError if a value is missing, or would truncate the file or add a line to
 * other content.
 */
export function fillPlaceholders(
  text: FileContent,
  secrets: SecretValueProvider,
  serials: Readonly<Record<Id, number>>,
): string {
  const whole = findWholeFileSecret(text)
  if (whole !== null) {
    const value = secrets.value(whole.secret, whole.kind, whole.half)
    // A plain line keeps the line ends of its template.
    if (/[\n\t]/.test(value)) return formatWholeFile(whole, value)
  }

  return text
    .map((segment, index) => {
      if (typeof segment === 'string') return segment
      if ('serial' in segment) return formatSerial(segment.serial, serials)
      if ('base64' in segment) throw new Error('a binary file has no text')
      return formatSecret(segment, secrets.value(segment.secret, segment.kind, segment.half), text[index + 1])
    })
    .join('')
}

/** The value is the file, byte for byte. A missing final newline is added, because OpenSSH rejects a key without it. */
function formatWholeFile(placeholder: SecretPlaceholder, value: string): string {
  if (value.trim() === '') throw invalidSecretError(placeholder, 'is empty')
  if (/(?![\t\n]|\r\n)\p{Cc}/u.test(value))
    throw invalidSecretError(placeholder, 'contains a control character other than a tab or a line end')
  return value.endsWith('\n') ? value : `${value}\n`
}

function formatSerial(id: Id, serials: Readonly<Record<Id, number>>): string {
  const serial = getOwn(serials, id)
  if (serial !== undefined && Number.isSafeInteger(serial) && serial > 0) return String(serial)
  throw failed('serial-unknown', `serial ${id}`, {
    what: `the next serial number of "${id}" is ${serial === undefined ? 'unknown' : `not a positive integer: ${serial}`}`,
    now: 'the file was not written',
    next: `make sure that the hosts of "${id}" are reachable, then try again`,
  })
}

/** A PEM value ends with exactly one newline, regardless of what follows it in the template. */
function formatSecret(placeholder: SecretPlaceholder, value: string, after: FileContent[number] | undefined): string {
  if (placeholder.quoting === 'dotenv') return quoteForDotenv(requireValidSecret(placeholder, value))
  if (!isPemPlaceholder(placeholder)) return requireValidSecret(placeholder, value)
  const pem = requireValidSecret(placeholder, `${value.replaceAll('\r\n', '\n').trim()}\n`)
  return typeof after === 'string' && after.startsWith('\n') ? pem.slice(0, -1) : pem
}

function requireValidSecret(placeholder: SecretPlaceholder, value: string): string {
  if (isOwnFileSecret(placeholder) && value.trim().includes('\n')) {
    const name = placeholder.secret.slice(placeholder.secret.lastIndexOf('.') + 1)
    const next = `set a value with one line, or write only {{ secrets.${name} }} in every template that uses this secret`
    throw invalidSecretError(placeholder, 'has several lines, but is used in a file that has other content', next)
  }

  const problem = secretValueProblem(placeholder, value)
  if (problem === null) return value
  throw invalidSecretError(placeholder, problem)
}

function invalidSecretError({ secret, kind, half }: SecretPlaceholder, problem: string, next?: string): FailureError {
  return failed('secret-invalid', `secret ${secret} (${kind}${half === 'whole' ? '' : `, ${half} key`})`, {
    what: `the value of the secret "${secret}" ${problem} (value not shown)`,
    now: 'the secret was not written to any file',
    next: next ?? `set another value for "${secret}" in the lab's secrets.yaml`,
    exit: 1,
  })
}

/** Describes why the value is invalid without revealing it. Returns null if it is valid. */
function secretValueProblem(placeholder: SecretPlaceholder, value: string): string | null {
  if (value === '') return 'is empty'
  if (placeholder.half === 'thumbprint') return /^[\w-]{43}$/.test(value) ? null : 'has no thumbprint'
  if (placeholder.kind === 'rsa-key-pair')
    return rsaKeyProblem(placeholder.half === 'public' ? 'public' : 'private', value)
  if (placeholder.kind === 'x25519-key-pair') return isX25519Key(value) ? null : 'is not 32 bytes in base64'
  if (placeholder.kind === 'certificate-and-key')
    return placeholder.half === 'public' ? publicCertificateProblem(value) : certificateProblem(value)
  if (placeholder.quoting === 'dotenv')
    return value.includes('\0') ? 'contains a NUL character, which no environment variable can have' : null
  if (/[\p{Cc}\p{Zl}\p{Zp}]/u.test(value)) return 'contains a newline or another control character'
  const forbidden = (placeholder.without ?? '').split('')
  if (forbidden.some((character) => value.includes(character)))
    return `contains a character that is not allowed in its file: ${forbidden.map((character) => (character === ' ' ? 'space' : character)).join(' ')}`
  if (placeholder.kind === 'text') return null
  // keepalived truncates auth_pass to 8 characters. "#" and "!" start a comment, and whitespace ends the value
  // (keepalived.conf(5)).
  if (value.length > 8) return `has ${value.length} characters, but VRRP allows at most 8`
  if (/^[\x21-\x7e]+$/.test(value) && !/[#!"'\\${}]/.test(value)) return null
  return `contains a character that is not allowed in keepalived.conf (allowed: printable ASCII without space and # ! " ' \\ $ { })`
}

const base64Lines = '(?:[A-Za-z0-9+/]{1,76}={0,2}\\n)+'
const certificatePattern = new RegExp(`-----BEGIN CERTIFICATE-----\\n${base64Lines}-----END CERTIFICATE-----\\n`, 'g')
const privateKeyPattern = new RegExp(
  `^-----BEGIN ((?:RSA |EC )?PRIVATE KEY)-----\\n${base64Lines}-----END \\1-----\\n$`,
)

/** Returns the certificates in a PEM text, without its key. Empty if there are none. */
export function extractCertificates(pem: string): string {
  const text = `${pem.replaceAll('\r\n', '\n')}\n`
  return text.match(certificatePattern)?.join('') ?? ''
}

function publicCertificateProblem(value: string): string | null {
  return extractCertificates(value) === value ? null : 'contains no certificate in PEM format'
}

/** Describes why the certificates and key are invalid. Returns null if the key belongs to the first certificate. */
function certificateProblem(value: string): string | null {
  if (value.length > maxSecretBytes) return `has more than ${maxSecretBytes} characters`
  const [first] = value.match(certificatePattern) ?? []
  const key = value.replaceAll(certificatePattern, '')
  if (first === undefined) return 'contains no certificate in PEM format'
  if (!privateKeyPattern.test(key))
    return 'must contain only certificates and one private key without a passphrase, in PEM format'
  try {
    if (new X509Certificate(first).checkPrivateKey(createPrivateKey(key))) return null
  } catch {
    return 'contains a certificate or a key that cannot be read'
  }
  return 'contains a key that does not match the first certificate'
}

function rsaKeyProblem(half: 'public' | 'private', value: string): string | null {
  const label = `RSA ${half.toUpperCase()} KEY`
  const pattern = new RegExp(`^-----BEGIN ${label}-----\\n${base64Lines}-----END ${label}-----\\n$`)
  return pattern.test(value) ? null : `is not a ${half} key in PKCS#1 PEM format`
}
