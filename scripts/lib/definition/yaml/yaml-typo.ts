/** Detects common YAML typos, such as characters that only look like a colon or a space. */
import { formatCodePoint } from '../../../../renderers/shared/formats/name-character.ts'
import type { TextSpan } from '../problem.ts'

export interface YamlTypo {
  readonly at: TextSpan
  readonly message: string
  readonly help: string
}

const keyPrefix = String.raw`^(\s*(?:- +)?([\w.-]+)`

/** Each pattern matches a line with a key. The first group ends just before the offending character. */
const typos: readonly {
  readonly pattern: RegExp
  readonly describe: (key: string, character: string) => Omit<YamlTypo, 'at'>
}[] = [
  {
    pattern: new RegExp(String.raw`${keyPrefix}\s*)([\uff1a\ufe55\ua789\ufe30])`, 'u'),
    describe: (name, character) => ({
      message: `the character after "${name}" looks like a colon, but is ${formatCodePoint(character)}`,
      help: 'replace it with ":"',
    }),
  },
  {
    pattern: new RegExp(String.raw`${keyPrefix}:)([^\S \t\r\n]|\u200B)`, 'u'),
    describe: (name, character) => ({
      message: `the character after "${name}:" looks like a space, but is ${formatCodePoint(character)}`,
      help: 'delete it and type a space',
    }),
  },
  {
    pattern: new RegExp(String.raw`${keyPrefix}:)([^\s:/])`, 'u'),
    describe: (name) => ({ message: `there is no space after "${name}:"`, help: 'add a space after the colon' }),
  },
]

/** Call this only for a line in which YAML finds no valid colon after the key. Returns null if there is no typo. */
export function findYamlTypoInLine(line: string, start: number): YamlTypo | null {
  for (const { pattern, describe } of typos) {
    const [, before = '', name = '', character = ''] = pattern.exec(line) ?? []
    if (character === '') continue
    const at = start + before.length
    return { at: { start: at, end: at + character.length }, ...describe(name, character) }
  }
  return null
}

/** Checks the line that contains the offset. */
export function findYamlTypoAtOffset(text: string, offset: number): YamlTypo | null {
  const start = text.lastIndexOf('\n', offset - 1) + 1
  return findYamlTypoInLine(text.slice(start).split('\n', 1)[0] ?? '', start)
}

/**
 * The line at `offset` already has a value, so the next line must not be indented further. Reports that next line if it
 * is.
 */
export function findOverIndentedYamlLine(text: string, offset: number): YamlTypo | null {
  const start = text.lastIndexOf('\n', offset - 1) + 1
  const [currentLine = '', nextLine = ''] = text.slice(start).split('\n', 2)
  if (/:(?:\s|$)/.test(currentLine.slice(offset - start)) || indentWidth(nextLine) <= indentWidth(currentLine))
    return null
  const from = start + currentLine.length + 1
  const message = 'this line is indented further than the line above, which already has a value'
  return { at: { start: from, end: from + indentWidth(nextLine) }, message, help: 'indent it like the line above' }
}

function indentWidth(line: string): number {
  return line.length - line.trimStart().length
}
