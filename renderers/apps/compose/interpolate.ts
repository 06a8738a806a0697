/** Replaces the variables in a value, as Compose does. */
import { unique } from '../../shared/collections.ts'
import { showValue } from '../../shared/display-value.ts'
import type { TextSpan } from '../../shared/text-span.ts'

/** A part of a file. */
export interface Place {
  /** Relative to the project's folder. */
  readonly file: string
  readonly span: TextSpan
}

export interface Interpolated {
  readonly text: string
  /** The secrets that are part of the text, which has `${NAME}` for each. */
  readonly secrets: readonly string[]
  /** The variables that Compose has replaced with nothing, because they are not set. */
  readonly unset: readonly { readonly name: string; readonly place: Place }[]
}

export type VariableLookup = (name: string) => Interpolated | undefined

export interface InterpolationContext {
  readonly lookUp: VariableLookup
  /** Where the value refers to this variable. */
  locate(name: string): Place
  /** Compose fails on a `${NAME:?REASON}` without a value. */
  onRequired(name: string, reason: string): void
  onInvalid(message: string, help: string): void
}

const maxDepth = 32

export function plainText(text: string): Interpolated {
  return { text, secrets: [], unset: [] }
}

export function interpolate(template: string, context: InterpolationContext, depth = 0): Interpolated {
  if (!template.includes('$')) return plainText(template)

  const pieces: Interpolated[] = []
  const references = /\$(?:(\$)|([a-z_]\w*)|\{(?:([a-z_]\w*)(\}|:?[-+?]))?)/gi
  let position = 0
  for (let match = references.exec(template); match !== null; match = references.exec(template)) {
    const [, dollar, bareName, name = bareName, operator = '}'] = match
    pieces.push(plainText(template.slice(position, match.index)))
    position = references.lastIndex
    if (dollar !== undefined) {
      pieces.push(plainText('$'))
      continue
    }

    const end = operator === '}' ? position - 1 : findClosingBrace(template, position)
    if (name === undefined || end < 0 || depth > maxDepth) {
      const message = `${showValue(template.slice(match.index).split(/(?<=\})|\n/, 1)[0])} is not a valid variable`
      context.onInvalid(message, 'write ${NAME} or ${NAME:-DEFAULT}, or $$ for a dollar sign')
      return plainText('')
    }
    const argument = template.slice(position, end)
    pieces.push(substitute(name, operator, () => interpolate(argument, context, depth + 1), context))
    position = references.lastIndex = end + 1
  }
  return joinPieces([...pieces, plainText(template.slice(position))])
}

/** Counts every brace, and falls back to the last one on the line. Returns -1 if there is none. */
function findClosingBrace(template: string, start: number): number {
  let [open, last] = [1, -1]
  for (let index = start; index < template.length && template[index] !== '\n'; index += 1) {
    if (template[index] === '{') open += 1
    if (template[index] !== '}') continue
    last = index
    if (--open === 0) break
  }
  return last
}

function substitute(
  name: string,
  operator: string,
  readArgument: () => Interpolated,
  context: InterpolationContext,
): Interpolated {
  const value = context.lookUp(name)
  if (operator === '}') return value ?? { ...plainText(''), unset: [{ name, place: context.locate(name) }] }

  const isPresent = value !== undefined && (value.text !== '' || !operator.startsWith(':'))
  if (operator.endsWith('+')) return isPresent ? readArgument() : plainText('')
  if (isPresent) return value
  if (operator.endsWith('-')) return readArgument()
  context.onRequired(name, readArgument().text)
  return { ...plainText(''), unset: [{ name, place: context.locate(name) }] }
}

function joinPieces(pieces: readonly Interpolated[]): Interpolated {
  return {
    text: pieces.map(({ text }) => text).join(''),
    secrets: unique(pieces.flatMap(({ secrets }) => secrets)),
    unset: unique(pieces.flatMap(({ unset }) => unset)),
  }
}
