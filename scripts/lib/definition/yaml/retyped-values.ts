/** Decides about each scalar that YAML has retyped: it means the same, it is used as typed, or it is reported. */
import { findScalarKind } from '../../../../renderers/shared/model/scalar-kind.ts'
import { formatUntrustedValueForMessage as show } from '../display-value.ts'
import { allowsText, allowsType, type SchemaForm } from '../schema/schema-forms.ts'
import { formatEntry, quoteText, type SchemaPlace, type TypingMistake } from './typing-mistake.ts'
import { switchWords, type TypedScalar } from './typed-text.ts'

/**
 * The typed text replaces only a value that cannot have worked. Any other value stays, because a host or a guest may
 * rely on it. Returns null if nothing is lost.
 */
export function reviewScalar(scalar: TypedScalar, place: SchemaPlace): TypingMistake | 'use-text' | null {
  const { path, value, text } = scalar
  const kind = findScalarKind(place.def, place.path, text)
  if (typeof value === 'string' && value !== text) {
    const message = `YAML reads ${show(text.slice(value.length).trim())} as a comment, so the value is only ${show(value)}`
    const mistake = { ...describeRetyping(scalar, value, quoteText(text)), message }
    return place.listForms().some((form) => allowsText(form, text)) ? mistake : null
  }
  if (typeof value !== 'number') {
    if (kind === 'identifier' && typeof value === 'boolean' && value) return 'use-text'
    const isRetyped = kind === 'label' || (kind === 'text' && typeof value === 'boolean')
    // Quotes do not protect a label, because the options of disks and NICs take these words for switches.
    const alternative = kind === 'label' ? null : quoteText(text)
    return isRetyped ? describeRetyping(scalar, Number(switchWords.exec(text)?.[1] !== undefined), alternative) : null
  }
  // A single value may stand for a list.
  const forms = [...place.listForms(), ...place.listForms(0)]
  const canBeText = forms.some((form) => allowsText(form, text))
  if (!forms.some((form) => allowsNumber(form, value))) {
    const [message, help] = [
      `YAML reads ${text} as the number ${value}`,
      `write  ${formatEntry(path, quoteText(text))}`,
    ]
    // The schema's own error knows only the number, but names the other forms of a value that may be a map.
    const isExplained =
      forms.some((form) => allowsType(form, 'object')) && forms.some((form) => allowsText(form, String(value)))
    return canBeText && !isExplained ? { rule: 'value-retyped', path, message, help, explainsError: true } : null
  }
  const isRounded = hasLostDigits(text, value) && (kind !== 'quantity' || isInteger(text))
  if (canBeText && (kind === 'identifier' || (isRounded && kind !== 'label'))) return 'use-text'
  const key = String(path.at(-1))
  if (kind === 'octal' || (!canBeText && /mode$/i.test(key) && /^0+[1-7][0-7]+$/.test(text)))
    return describeRetyping(scalar, value, String(Number.parseInt(text, 8)), 'if it is octal')
  const isTextual = kind !== 'quantity' && forms.some((form) => allowsType(form, 'string'))
  const isOtherVersion = /version$/i.test(key) && /\.\d*[1-9]0+$/.test(text)
  if (!isTextual && !isOtherVersion && !(isRounded && isInteger(text))) return null
  return describeRetyping(scalar, value, canBeText ? quoteText(text) : null)
}

function describeRetyping(
  { path, text }: TypedScalar,
  result: number | string,
  alternative: string | null,
  purpose = 'to use it as typed',
): TypingMistake {
  const key = show(path.findLast((step) => typeof step === 'string'))
  const keep = `${formatEntry(path, String(result))}  to keep what the host gets`
  return {
    rule: 'value-retyped',
    path,
    message: `${key} is written as ${text}, but the host gets ${result}`,
    help: alternative === null ? `write  ${keep}` : `write  ${formatEntry(path, alternative)}  ${purpose}, or  ${keep}`,
  }
}

function allowsNumber(form: SchemaForm, value: number): boolean {
  if (form.type === undefined) return allowsType(form, 'number')
  return (
    (Number.isFinite(value) && allowsType(form, 'number')) || (Number.isInteger(value) && allowsType(form, 'integer'))
  )
}

function isInteger(text: string): boolean {
  return /^(?:[-+]?\d+|0x[\da-f]+|0o\d+)$/i.test(text)
}

/** Also true for .inf and .nan, which JSON lacks. */
function hasLostDigits(text: string, value: number): boolean {
  if (isInteger(text)) return String(BigInt(text)) !== String(value)
  const listDigits = (number: string) => number.replaceAll(/e.*|\D/gi, '').replaceAll(/^0+|(?<!0)0+$/g, '')
  return !Number.isFinite(value) || listDigits(text) !== listDigits(String(value))
}
