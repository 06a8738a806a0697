/** Hides plaintext secrets in what is shown to people. */
import { unique } from '../collections.ts'
import { findPlaintextSecrets, findSecretsInCommand, type PlaintextSecret } from './find-secrets.ts'

export const hiddenValue = '***'

/** Every line of the result corresponds to the same line of `text`. `path` is the file's, if the text is one. */
export function hidePlaintextSecrets(text: string, path = ''): string {
  return replaceSecrets(text, findPlaintextSecrets(text, path), hideLines)
}

/** Keeps the indentation, and the lines that say what kind of key follows. */
function hideLines(value: string): string {
  return value.replaceAll(/\S.*/g, (line) => (/^-+ ?(?:BEGIN|END) [\w ]+-+$/.test(line) ? line : hiddenValue))
}

type SecretSpan = Pick<PlaintextSecret, 'start' | 'end' | 'value'>

/** `secrets` must be sorted, and must not overlap. */
export function replaceSecrets(
  text: string,
  secrets: readonly SecretSpan[],
  replace: (value: string) => string,
): string {
  let result = ''
  let offset = 0
  for (const { start, end, value } of secrets) {
    result += text.slice(offset, start) + replace(value)
    offset = end
  }
  return result + text.slice(offset)
}

export function hideSecretsInCommand(command: readonly string[]): readonly string[] {
  const secrets = findSecretsInCommand(command)
  return command.map((word, at) => {
    const inWord = secrets.filter(({ index }) => index === at)
    return replaceSecrets(word, inWord, hideLines)
  })
}

/** The command on one line, for a message. */
export function displayCommand(command: readonly string[]): string {
  return hideSecretsInCommand(command).join(' ')
}

/**
 * Returns the values that can be hidden wherever they occur, with a key's lines as separate values. A word such as
 * "backup" or "nextcloud1" is hidden only where it is a password, because it may also be the name of a host.
 */
export function listDistinctiveValues(secrets: readonly PlaintextSecret[]): readonly string[] {
  const lines = secrets.filter(({ kind }) => kind !== 'default').flatMap(({ value }) => value.split('\n'))
  const isName = (line: string) =>
    line.length < 16 && /^(?:[A-Za-z][a-z]*(?:[_.-][a-z]+)*\d{0,3}|[\da-f]{0,9})$/.test(line)
  return unique(lines.map((line) => line.trim())).filter(
    (line) => line.length >= 6 && !isName(line) && !line.startsWith('----'),
  )
}

/** Shorter values are never secrets. */
const prefixLength = 4

/** Returns a function that hides these values, also within a JSON string. It reads a text once, however many they are. */
export function createValueHider(
  values: readonly string[],
  replace: (value: string) => string = () => hiddenValue,
): (text: string) => string {
  if (values.length === 0) return (text) => text
  const forms = new Set(values.flatMap((value) => [value, JSON.stringify(value).slice(1, -1)]))
  const prefixes = new Set([...forms].map((form) => form.slice(0, prefixLength)))
  const lengths = unique([...forms].map(({ length }) => length)).toSorted((a, b) => b - a)

  return (text) => {
    const found: SecretSpan[] = []
    for (let start = 0; start < text.length; start += 1) {
      if (!prefixes.has(text.slice(start, start + prefixLength))) continue
      const value = lengths.map((length) => text.slice(start, start + length)).find((each) => forms.has(each))
      if (value === undefined) continue
      found.push({ start, end: start + value.length, value })
      start += value.length - 1
    }
    return replaceSecrets(text, found, replace)
  }
}
