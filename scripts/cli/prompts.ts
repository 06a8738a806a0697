/** Interactive prompts. */
import { createInterface } from 'node:readline'
import type { TerminalOutput } from './terminal.ts'

/** The subset of process.stdin that prompts need. */
export interface PromptInputStream extends NodeJS.ReadableStream {
  readonly isTTY?: boolean
  setRawMode?(on: boolean): unknown
}

const [enter, lineFeed, endOfText, interrupt, erase, backspace] = ['\r', '\n', '\u0004', '\u0003', '\u007f', '\b']

export interface TerminalPrompter {
  /** Returns the line that the user enters, or null at the end of input. */
  ask(question: string): Promise<string | null>
  /** Releases the input stream so that the process can exit. */
  close(): void
}

/** Asks questions one at a time. The terminal itself echoes the input. */
export function createTerminalPrompter(keyboard: NodeJS.ReadableStream, terminal: TerminalOutput): TerminalPrompter {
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

/** Reads one line without echoing it. Returns an empty string on Ctrl-C or Ctrl-D. */
export async function promptWithoutEcho(
  question: string,
  keyboard: PromptInputStream,
  terminal: TerminalOutput,
): Promise<string> {
  terminal.note(question)
  keyboard.setRawMode?.(true)
  keyboard.setEncoding('utf8')
  try {
    let line = ''
    for await (const chunk of keyboard) {
      for (const key of String(chunk)) {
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
