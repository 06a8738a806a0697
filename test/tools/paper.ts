import type { Terminal } from '../../scripts/cli/terminal.ts'

/** A terminal that keeps what is printed. */
export function paper(more: Partial<Terminal> = {}) {
  const printed = { out: '', note: '' }
  const out = (text: string) => void (printed.out += text)
  const note = (text: string) => void (printed.note += text)
  return { printed, terminal: { out, note, colour: false, columns: 80, live: false, ...more } satisfies Terminal }
}

/** Of a command line that nobody interrupts, outside of a workflow. */
export const byHand = { onInterrupt: () => {}, isWorkflow: false, written: async () => [], onLeak: () => {} }
