/** Interactive prompts. */
import { createInterface } from 'node:readline'
import type { TerminalOutput } from './terminal.ts'

/** The subset of process.stdin that prompts need. */
export interface PromptInputStream extends NodeJS.ReadableStream {
  readonly isTTY?: boolean
  setRawMode?(on: boolean): unknown
}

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
