/** A part of a source text, as offsets in UTF-16 units. `end` is exclusive. */
export interface TextSpan {
  readonly start: number
  readonly end: number
}

export function spanAt(start: number, length = 1): TextSpan {
  return { start, end: start + length }
}
