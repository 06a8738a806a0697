/** Asks a person. */
import { createInterface } from 'node:readline'
import type { Terminal } from './terminal.ts'

/** What is needed of process.stdin. */
export interface Keyboard extends NodeJS.ReadableStream {
  readonly isTTY?: boolean
  setRawMode?(on: boolean): unknown
}

const [enter, lineFeed, endOfText, interrupt, erase, backspace] = ['\r', '\n', '\u0004', '\u0003', '\u007f', '\b']

export interface Questions {
  /** The line that a person answers with; null where nobody is there any more. */
  ask(question: string): Promise<string | null>
  /** Lets the process end. */
  close(): void
}

/** Questions one after the other; the terminal itself shows what is typed. */
export function openQuestions(keyboard: NodeJS.ReadableStream, terminal: Terminal): Questions {
  const reader = createInterface({ input: keyboard, terminal: false })
  const lines = reader[Symbol.asyncIterator]()
  return {
    async ask(question) {
      terminal.note(question)
      const { value, done } = await lines.next()
      return done === true ? null : value
    },
    close: () => reader.close(),
  }
}

/** One line, without an echo of it; empty where the person ends it with Ctrl-C or Ctrl-D. */
export async function askUnseen(question: string, keyboard: Keyboard, terminal: Terminal): Promise<string> {
  terminal.note(question)
  keyboard.setRawMode?.(true)
  keyboard.setEncoding('utf8')
  try {
    let line = ''
    for await (const typed of keyboard) {
      for (const key of String(typed)) {
        if (key === enter || key === lineFeed) return line
        if (key === interrupt || key === endOfText) return ''
        line = key === erase || key === backspace ? Array.from(line).slice(0, -1).join('') : line + key
      }
    }
    return ''
  } finally {
    keyboard.setRawMode?.(false)
    terminal.note('\n')
  }
}
