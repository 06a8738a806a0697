import { formatCodePoint } from '../../../../renderers/shared/formats/name-character.ts'

/** Characters that are hard to see, each with the replacement that is usually meant. */
const oddCharacters = [
  {
    pattern: /[\p{Cf}\uFE0F]/gu,
    name: 'an invisible character',
    plain: '',
    help: 'delete it, or the emoji that contains it',
  },
  { pattern: /^\p{Zs}+|(?<!\p{Zs})\p{Zs}+$/gu, name: 'a leading or trailing space', plain: '', help: 'delete it' },
  { pattern: /(?! )\p{Zs}/gu, name: 'a special space', plain: ' ', help: 'delete it and type a space' },
  { pattern: /[\u2010-\u2015\u2212]/gu, name: 'a typographic dash', plain: '-', help: 'replace it with "-"' },
  {
    pattern: /[\u2018\u2019\u201c-\u201e]/gu,
    name: 'a typographic quote',
    plain: '',
    help: 'remove the quotes, or type straight ones',
  },
] as const

/** Names a character that makes the value invalid. Returns null if replacing such characters would not make it valid. */
export function findOddCharacter(
  value: unknown,
  isValid: (text: string) => boolean,
): { readonly cause: string; readonly help: string } | null {
  if (typeof value !== 'string') return null
  let text = value
  for (const { pattern, name, plain, help } of oddCharacters) {
    const [character] = text.match(pattern) ?? []
    if (character === undefined) continue
    text = text.replaceAll(pattern, plain)
    if (isValid(text)) return { cause: `it contains ${name} (${formatCodePoint(character)})`, help }
  }
  return null
}
