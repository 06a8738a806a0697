/** Edits the known_hosts file and replaces it atomically. Unrelated lines are preserved byte for byte. */
import { randomBytes } from 'node:crypto'
import { open, readFile, realpath, rename, rm, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { failed, FailureError, usageError } from '../../failure.ts'
import { matchesKnownHostsPatterns, parseKnownHostsLine, sshKeyType } from '../known-hosts.ts'

export interface KnownHostsFile {
  /** One character per byte, which preserves comments in any encoding. Empty if the file does not exist yet. */
  readonly text: string
  /** Throws a FailureError if the file cannot be written or has changed since it was read. */
  replace(text: string): Promise<void>
}

/** Throws a FailureError (exit 2) if the file exists but cannot be read. */
export async function openKnownHostsFile(path: string): Promise<KnownHostsFile> {
  // Replace the target of a symbolic link, not the link itself.
  const file = await realpath(path).catch(() => path)
  const text = await readLatin1(file)
  const replace = (updated: string) =>
    replaceFile(file, text, updated).catch((cause: Error) => {
      if (cause instanceof FailureError) throw cause
      const what = `the pinned host keys cannot be written: ${cause.message}`
      const next = 'specify a writable file with --known-hosts'
      throw failed('known-hosts-unwritable', path, { what, now: 'the file was not changed', next, cause })
    })
  return { text, replace }
}

async function replaceFile(file: string, before: string, text: string): Promise<void> {
  const temporary = join(dirname(file), `.${basename(file)}.${randomBytes(4).toString('hex')}`)
  const { mode } = await stat(file).catch(() => ({ mode: 0o644 }))
  const handle = await open(temporary, 'wx', mode & 0o777)
  try {
    await handle.writeFile(text, 'latin1')
    await handle.sync()
    await handle.close()
    if ((await readLatin1(file)) !== before) {
      const what = 'another process wrote the file at the same time'
      throw failed('concurrent-change', file, { what, now: 'quorate did not change the file', next: 'run again' })
    }
    await rename(temporary, file)
  } finally {
    await handle.close()
    await rm(temporary, { force: true })
  }
}

async function readLatin1(file: string): Promise<string> {
  return await readFile(file, 'latin1').catch((cause: NodeJS.ErrnoException) => {
    if (cause.code === 'ENOENT') return ''
    const what = `the pinned host keys cannot be read: ${cause.message}`
    throw usageError('known-hosts-unreadable', file, { what, next: 'specify a readable file', cause })
  })
}

/** A host's key at one endpoint. `endpointName` is formatted by `formatKnownHostsEndpoint`. */
export interface HostKeyPin {
  readonly host: string
  readonly endpointName: string
  readonly key: Buffer
}

/** Appends a line for each pin. The host's name follows the key as a comment, which OpenSSH ignores. */
export function addKeysToKnownHosts(text: string, pins: readonly HostKeyPin[]): string {
  if (pins.length === 0) return text
  const lineEnding = text.includes('\r\n') ? '\r\n' : '\n'
  let result = text === '' || text.endsWith('\n') ? text : text + lineEnding
  for (const { host, endpointName, key } of pins)
    result += `${endpointName} ${sshKeyType(key)} ${key.toString('base64')} ${host}${lineEnding}`
  return result
}

/**
 * If a line also lists other endpoints, it is kept for those endpoints. Throws if a wildcard matches the endpoint,
 * because the pattern may cover unknown hosts too.
 */
export function removeKeysFromKnownHosts(text: string, pins: readonly HostKeyPin[]): string {
  return text
    .split(/(?<=\n)/)
    .map((line, index) => pins.reduce((remaining, pin) => removePin(remaining, index + 1, pin), line))
    .join('')
}

function removePin(text: string, number: number, { endpointName, key }: HostKeyPin): string {
  const [line] = parseKnownHostsLine(text, number)
  if (line === undefined || line.marker !== null || !line.key.equals(key)) return text
  if (!matchesKnownHostsPatterns(line.patterns, endpointName)) return text
  const others = line.patterns.filter((pattern) => !matchesKnownHostsPatterns([pattern], endpointName))
  const matching = line.patterns.filter((pattern) => matchesKnownHostsPatterns([pattern], endpointName))
  if (matching.some((pattern) => /[*?]/.test(pattern))) {
    const wildcard = `the wildcard pattern "${matching.join(',')}"`
    throw new Error(`known_hosts line ${number} pins the old key for ${endpointName} with ${wildcard}`)
  }
  return others.length === 0 ? '' : text.replace(line.patterns.join(','), () => others.join(','))
}
