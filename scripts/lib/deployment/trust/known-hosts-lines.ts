/** Changes the text of a known_hosts file: lines that are not about the pins in question stay as they are, byte for byte. */
import { matches, parseLine, typeOf } from '../ssh/known-hosts.ts'

/** A key that a host is known by at a place, as `placeOf` names it. */
export interface Pin {
  readonly host: string
  readonly place: string
  readonly key: Buffer
}

/** The text with a line more for each pin. The host's name follows the key, where OpenSSH ignores it. */
export function withPins(text: string, pins: readonly Pin[]): string {
  if (pins.length === 0) return text
  const end = text.includes('\r\n') ? '\r\n' : '\n'
  const lines = pins.map(({ host, place, key }) => `${place} ${typeOf(key)} ${key.toString('base64')} ${host}${end}`)
  return `${text}${text === '' || text.endsWith('\n') ? '' : end}${lines.join('')}`
}

/**
 * The text without these pins: a line that is about more places stays for the others. Throws an Error for a line whose pattern is about the place
 * and nobody knows what else.
 */
export function withoutPins(text: string, pins: readonly Pin[]): string {
  return text
    .split(/(?<=\n)/)
    .map((line, index) => pins.reduce((left, pin) => withoutPin(left, index + 1, pin), line))
    .join('')
}

function withoutPin(text: string, number: number, { place, key }: Pin): string {
  const [line] = parseLine(text, number)
  if (line === undefined || line.marker !== null || !line.key.equals(key) || !matches(line.patterns, place)) return text
  const others = line.patterns.filter((pattern) => !matches([pattern], place))
  const about = line.patterns.filter((pattern) => matches([pattern], place))
  if (about.some((pattern) => /[*?]/.test(pattern))) {
    throw new Error(`known_hosts line ${number} pins the old key for ${place} by the pattern "${about.join(',')}"`)
  }
  return others.length === 0 ? '' : text.replace(line.patterns.join(','), () => others.join(','))
}
