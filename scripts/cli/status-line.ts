/** A line at the bottom of an interactive terminal, which is rewritten in place and removed before any other output. */
import { sanitizeForDisplay } from '../lib/definition/display-value.ts'
import type { TerminalOutput } from './terminal.ts'

export interface StatusLine {
  /** All other output must go through this. */
  readonly terminal: TerminalOutput
  /** Null removes the line. */
  show(text: string | null): void
}

const eraseLine = '\r\u001B[2K'
// The terminal cuts off a long line, because a secret that was cut off here could no longer be masked.
const [disableWrapping, enableWrapping] = ['\u001B[?7l', '\u001B[?7h']

export function createStatusLine(terminal: TerminalOutput): StatusLine {
  let isShown = false
  // A prompt leaves the cursor in its line.
  let isAtLineStart = true
  const remove = (): void => {
    if (isShown) terminal.note(eraseLine)
    isShown = false
  }
  const write = (stream: 'out' | 'note', text: string): void => {
    if (text === '') return
    remove()
    isAtLineStart = text.endsWith('\n')
    terminal[stream](text)
  }
  return {
    terminal: { ...terminal, out: (text) => write('out', text), note: (text) => write('note', text) },
    show(text) {
      if (text === null || !isAtLineStart) return remove()
      terminal.note(`${eraseLine}${disableWrapping}${sanitizeForDisplay(text)}${enableWrapping}`)
      isShown = true
    },
  }
}
