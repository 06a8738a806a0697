/** Helpers for a file's text before its placeholders are filled. */
import { hash } from 'node:crypto'
import type { BinaryContent, SecretPlaceholder, SerialPlaceholder, FileContent } from '../../../renderers/renderer.ts'
import { compareStrings, unique, omitUndefined } from '../../../renderers/shared/collections.ts'

/** Large enough for a PEM with a full certificate chain. */
export const maxSecretBytes = 16_384

/** All values together, because secrets.yaml has them in base64, and a YAML file has at most 512 KiB. */
export const maxBytesOfAllSecrets = 384 * 1024

/** Joins adjacent strings and drops empty ones. */
export function mergeAdjacentTextSegments(text: FileContent): FileContent {
  const joined: FileContent[number][] = []
  for (const segment of text) {
    const last = joined.at(-1)
    if (typeof segment !== 'string') joined.push('base64' in segment ? segment : normalizePlaceholder(segment))
    else if (typeof last === 'string') joined[joined.length - 1] = last + segment
    else if (segment !== '') joined.push(segment)
  }
  return joined
}

/**
 * Lists the secret placeholders in a text, sorted by ID. The public and the private half of a key pair are each listed
 * once.
 */
export function listSecretPlaceholders(text: FileContent): readonly SecretPlaceholder[] {
  const placeholders = text.filter((segment) => typeof segment !== 'string' && 'secret' in segment)
  const byName = new Map(placeholders.map((placeholder) => [`${placeholder.secret} ${placeholder.half}`, placeholder]))
  return [...byName].toSorted(([a], [b]) => compareStrings(a, b)).map(([, placeholder]) => placeholder)
}

/** Formats a text for display. A placeholder is shown by name, never by value, and a binary file by size and hash. */
export function formatWithPlaceholders(text: FileContent): string {
  return text.map(formatSegment).join('')
}

/** Returns the bytes of a binary file, and null for a text. */
export function decodeBinaryFile([first]: FileContent): Buffer | null {
  return typeof first === 'object' && 'base64' in first ? Buffer.from(first.base64, 'base64') : null
}

/**
 * Whether the text will end with a newline once its placeholders are filled. A PEM value includes its own final
 * newline.
 */
export function endsWithNewline(text: FileContent): boolean {
  const last = text.findLast((segment) => segment !== '')
  if (typeof last === 'string') return last.endsWith('\n')
  return last !== undefined && 'secret' in last && isPemPlaceholder(last)
}

/** The maximum size of the text once its placeholders are filled. */
export function maxBytesWithPlaceholdersFilled(text: FileContent): number {
  const sizes = text.map(findFixedSize)
  const open = text.filter((_, index) => sizes[index] === null).map(formatSegment)
  const maxUses = Math.max(0, ...unique(open).map((name) => open.filter((each) => each === name).length))
  const openBytes = Math.min(open.length * maxSecretBytes, maxUses * maxBytesOfAllSecrets)
  return sizes.reduce((sum: number, size) => sum + (size ?? 0), openBytes)
}

/** In bytes. Null for a secret whose kind and format do not limit its size. */
function findFixedSize(segment: FileContent[number]): number | null {
  if (typeof segment === 'string') return Buffer.byteLength(segment)
  if ('base64' in segment) return Buffer.byteLength(segment.base64, 'base64')
  if ('serial' in segment) return String(Number.MAX_SAFE_INTEGER).length
  if (segment.format === 'uuid') return 36
  if (segment.kind === 'vrrp-password') return 8
  return segment.kind === 'x25519-key-pair' || segment.half === 'thumbprint' ? 44 : null
}

function formatSegment(segment: FileContent[number]): string {
  if (typeof segment === 'string') return segment
  if ('serial' in segment) return '<serial>'
  if ('base64' in segment) return describeBinaryFile(segment)
  const { secret, half, madeOn } = segment
  if (madeOn !== undefined) return `<key ${secret} (${half}), made on ${madeOn}>`
  return half === 'whole' ? `<secret ${secret}>` : `<secret ${secret} (${half})>`
}

const binaryDescriptions = new WeakMap<BinaryContent, string>()

/** One line, so that a diff shows whether the file has changed. */
function describeBinaryFile(content: BinaryContent): string {
  return binaryDescriptions.getOrInsertComputed(content, () => {
    const bytes = Buffer.from(content.base64, 'base64')
    return `<binary file, ${bytes.length} bytes, sha256 ${hash('sha256', bytes).slice(0, 12)}>\n`
  })
}

function normalizePlaceholder(placeholder: SecretPlaceholder | SerialPlaceholder): typeof placeholder {
  if ('serial' in placeholder) return { serial: placeholder.serial }
  const { secret, kind, half, madeOn, without, format, quoting } = placeholder
  return omitUndefined({ secret, kind, half, madeOn, without, format, quoting })
}

/** Whether the placeholder's value is PEM, which has several lines and ends with a newline. */
export function isPemPlaceholder({ kind, half }: SecretPlaceholder): boolean {
  return (kind === 'rsa-key-pair' && half !== 'thumbprint') || kind === 'certificate-and-key'
}

/** Whether the value has the form of an X25519 public or private key. */
export function isX25519Key(value: string): boolean {
  return /^[A-Za-z0-9+/]{43}=$/.test(value)
}
