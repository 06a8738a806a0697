/** Finds the character, the limit or the spelling for which a text fails a schema's pattern. Pure. */
import { showValue } from '../../../../renderers/shared/display-value.ts'
import { nameCharacter, formatCodePoint } from '../../../../renderers/shared/formats/name-character.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { joinWithAnd, pluralize } from '../../../../renderers/shared/words.ts'

/** One part of a pattern: syntax, or (captured) something that matches one character. */
const patternPart = /\(\?<?[:=!]|\{[\d,]+\}|[()|^$*+?]|(\[(?:\\.|[^\]\\])*\]|\\[pP]\{\w+\}|\\u\w{4}|\\x\w\w|\\?.)/gu

/** Most patterns take one of these wherever they take free text. */
const ordinaryCharacters = ['a', '0', '1', 'A']

/** Trying each position takes quadratic time. */
const maxSearchedLength = 512

/** Returns a clause such as 'it contains a space', or null if the structure of the text is at fault. */
export function explainPatternMismatch(text: string, pattern: string): string | null {
  // Other patterns require something, and forbid nothing.
  if (!pattern.startsWith('^')) return null
  return (
    findForeignCharacters(text, pattern) ?? findExceededLimit(text, pattern) ?? findMisplacedCharacter(text, pattern)
  )
}

/** The characters that the pattern takes nowhere. A wrong word, such as "yesterday" for a date, has no guilty letter. */
function findForeignCharacters(text: string, pattern: string): string | null {
  const atoms = [...pattern.matchAll(patternPart)].flatMap(([, atom]) => atom ?? [])
  const [known, whole] = [new RegExp(atoms.join('|'), 'u'), new RegExp(pattern, 'u')]
  const characters = Array.from(text)
  const foreign = new Set(unique(characters).filter((each) => !known.test(each)))
  const isOnlyFault = ordinaryCharacters.some((other) =>
    whole.test(characters.map((each) => (foreign.has(each) ? other : each)).join('')),
  )
  const isWrongAnywhere = (each: string) => !/[A-Za-z0-9]/.test(each) || (/[A-Z]/.test(each) && pattern.includes('a-z'))
  const guilty = [...foreign].filter((each) => isOnlyFault || isWrongAnywhere(each))
  // One letter is enough to show that letters, or capitals, are wrong.
  const letter = guilty.find((each) => /[A-Za-z]/.test(each))
  const shown = guilty.filter((each) => each === letter || !/[A-Za-z]/.test(each)).slice(0, 3)
  return shown.length === 0 ? null : `it contains ${joinWithAnd(shown.map(nameCharacter))}`
}

/** A limit is at fault if the text matches once that limit alone is lifted. */
function findExceededLimit(text: string, pattern: string): string | null {
  const parts = [...pattern.matchAll(patternPart)]
  for (const [index, { 0: part, index: offset }] of parts.entries()) {
    const [, low, high = low] = /^\{(\d+)(?:,(\d+))?\}$/.exec(part) ?? []
    if (low === undefined) continue
    const [min, max, atom] = [Number(low), Number(high), parts[index - 1]?.[1]]
    const matches = (from: number, to: number) =>
      new RegExp(`${pattern.slice(0, offset)}{${from},${to}}${pattern.slice(offset + part.length)}`, 'u').test(text)
    const excess = findSmallest(text.length, (more) => matches(min, max + more))
    if (excess !== null) return describeLimit(text, atom, max + excess, excess)
    const lack = findSmallest(min, (fewer) => matches(min - fewer, max))
    if (lack !== null) return describeLimit(text, atom, min - lack, -lack)
  }
  return null
}

/** `atom` is undefined for a group. It occurs `repeats` times, and `excess` is negative if that is too few. */
function describeLimit(text: string, atom: string | undefined, repeats: number, excess: number): string | null {
  if (atom === undefined) return `it has ${pluralize(Math.abs(excess), 'part')} too ${excess > 0 ? 'many' : 'few'}`
  const run = new RegExp(`${atom}{${repeats},}`, 'u').exec(text)?.[0] ?? ''
  if (excess < 0 && run !== text)
    return repeats === 0 ? null : `a part of it is ${pluralize(-excess, 'character')} too short`
  const [subject, { length }] = [run === text ? 'it' : showValue(run), Array.from(run)]
  return `${subject} has ${pluralize(length, 'character')}, but the ${excess > 0 ? 'maximum' : 'minimum'} is ${length - excess}`
}

/** The smallest number from 1 to `max` that is enough. All larger ones must be enough too. */
function findSmallest(max: number, isEnough: (number: number) => boolean): number | null {
  if (!isEnough(max)) return null
  let [low, high] = [1, max]
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (isEnough(middle)) high = middle
    else low = middle + 1
  }
  return high
}

/** If another digit could replace a digit, or another letter a letter, the value is wrong and not the character. */
function findMisplacedCharacter(text: string, pattern: string): string | null {
  const [characters, whole] = [Array.from(text), new RegExp(pattern, 'u')]
  if (characters.length > maxSearchedLength) return null
  const isAtFault = (character: string, index: number) => {
    const kind = [/\d/, /[a-z]/, /[A-Z]/].find((each) => each.test(character))
    const fixes = ordinaryCharacters.filter((other) => whole.test(characters.with(index, other).join('')))
    return fixes.length > 0 && (kind === undefined || (index === 0 && !fixes.some((other) => kind.test(other))))
  }
  const suspects = [...characters.keys()].filter((each) => isAtFault(characters[each]!, each))
  // A letter in place of the slash would also make "/a/../b" valid.
  const index = suspects.findLast((each) => characters[each] !== '/') ?? suspects.at(-1)
  if (index === undefined) return null
  const name = nameCharacter(characters[index]!)
  if (index === 0) return `it starts with ${name}`
  return index === characters.length - 1 ? `it ends with ${name}` : `it has ${name} at position ${index + 1}`
}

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

type OddCharacter = { readonly cause: string; readonly help: string }

/** Names a character that makes the value invalid. Returns null if replacing such characters would not make it valid. */
export function findOddCharacter(value: unknown, isValid: (text: string) => boolean): OddCharacter | null {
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

/** Respells a size that a pattern rejects, such as Proxmox VE's "2048" or "2G". Null if no spelling matches. */
export function suggestSizeSpelling(value: unknown, pattern: string | undefined): string | null {
  if (pattern === undefined || (typeof value !== 'string' && typeof value !== 'number')) return null
  return listSpellings(String(value)).find((text) => new RegExp(pattern, 'u').test(text)) ?? null
}

function listSpellings(text: string): readonly string[] {
  const [, number, unit] = /^(\d+(?:\.\d+)?) ?([MGT])?(?:i?B)?$/i.exec(text) ?? []
  if (number === undefined) return []
  // Proxmox VE reads a bare number as MiB for memory and as GiB for disks.
  if (unit === undefined) return Number(number) < 64 ? [`${number}GiB`] : [`${number}MiB`, `${number}GiB`]
  const mebibytes = Number(number) * 1024 ** 'MGT'.indexOf(unit.toUpperCase())
  return [`${number}${unit.toUpperCase()}iB`, `${mebibytes / 1024}GiB`, `${mebibytes}MiB`]
}
