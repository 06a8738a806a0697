/** Says on standard error what a silent command is waiting for. */
import { sanitizeForDisplay } from '../lib/definition/display-value.ts'
import { listCurrentWaits } from '../lib/waits.ts'
import type { TerminalOutput } from './terminal.ts'

const tickSeconds = 5
/** The manual promises 30 s, and timers are late on a busy machine. */
const maxSilentSeconds = 25
const maxSubjects = 3
/** Aligns the line with progress lines, which start with the time. */
const timeColumn = ' '.repeat(10)

/** These never wait for the user, so they also report a wait that has no subject, such as one for git or npm. */
const unattendedCommands = new Set([
  'deploy',
  'drift',
  'import',
  'keep',
  'maintenance end',
  'maintenance start',
  'rebuild',
  'release',
  'replace',
  'restore',
  'restore-test',
  'status',
  'trust',
  'upkeep',
])

/** `run` must print through the terminal that it is given. */
export async function reportWaitsDuring<T>(
  command: string,
  terminal: TerminalOutput,
  run: (terminal: TerminalOutput) => Promise<T>,
): Promise<T> {
  let silentSeconds = 0
  const timer = setInterval(() => {
    silentSeconds += tickSeconds
    if (silentSeconds < maxSilentSeconds) return
    const subjects = listCurrentWaits()
    if (subjects.length === 0 && !unattendedCommands.has(command)) return
    terminal.note(`${timeColumn}${describeWaits(command, subjects)}\n`)
    silentSeconds = 0
  }, tickSeconds * 1000).unref()
  // Standard output does not end a silence, because it may go to a file.
  const note = (text: string): void => {
    if (text !== '') silentSeconds = 0
    terminal.note(text)
  }
  try {
    return await run({ ...terminal, note })
  } finally {
    clearInterval(timer)
  }
}

function describeWaits(command: string, subjects: readonly string[]): string {
  if (subjects.length === 0) return `quorate ${command} is still running`
  const more = subjects.length > maxSubjects ? `; and ${subjects.length - maxSubjects} more` : ''
  return `still waiting for ${sanitizeForDisplay(subjects.slice(0, maxSubjects).join('; '))}${more}`
}
