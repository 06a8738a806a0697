/** Edits the text of a known_hosts file. Unrelated lines are preserved byte for byte. */
import { matchesKnownHostsPatterns, parseKnownHostsLine, sshKeyType } from '../known-hosts.ts'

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
  const lines = pins.map(
    ({ host, endpointName, key }) =>
      `${endpointName} ${sshKeyType(key)} ${key.toString('base64')} ${host}${lineEnding}`,
  )
  return `${text}${text === '' || text.endsWith('\n') ? '' : lineEnding}${lines.join('')}`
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
  if (
    line === undefined ||
    line.marker !== null ||
    !line.key.equals(key) ||
    !matchesKnownHostsPatterns(line.patterns, endpointName)
  )
    return text
  const others = line.patterns.filter((pattern) => !matchesKnownHostsPatterns([pattern], endpointName))
  const matching = line.patterns.filter((pattern) => matchesKnownHostsPatterns([pattern], endpointName))
  if (matching.some((pattern) => /[*?]/.test(pattern))) {
    throw new Error(
      `known_hosts line ${number} pins the old key for ${endpointName} with the wildcard pattern "${matching.join(',')}"`,
    )
  }
  return others.length === 0 ? '' : text.replace(line.patterns.join(','), () => others.join(','))
}
