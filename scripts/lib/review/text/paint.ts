/** Colours text for a terminal. */
import { styleText } from 'node:util'

export type TextStyle = 'bold' | 'dim' | 'green' | 'red' | 'cyan' | 'yellow'

/** A null style leaves the text plain. */
export type Paint = (style: TextStyle | null, text: string) => string

export const noPaint: Paint = (_, text) => text

export function createTerminalColorizer(colour: boolean): Paint {
  if (!colour) return noPaint
  return (style, text) => (style === null || text === '' ? text : styleText(style, text, { validateStream: false }))
}
