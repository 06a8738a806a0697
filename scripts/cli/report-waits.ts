/**
 * Says on standard error what a command is waiting for: in a status line on an interactive terminal, and otherwise in a
 * line of its own when the command has been silent for a while.
 */
import { sanitizeForDisplay } from '../../renderers/shared/display-value.ts'
import { forgetWaits, listCurrentWaits, listLongWaits } from '../lib/waits.ts'
import type { TerminalOutput } from './terminal.ts'
import { stoppableCommands } from './interruption.ts'

/** A shorter wait would only flicker. */
const minShownSeconds = 2
/** Concurrent waits take turns in the status line. */
const secondsPerWait = 3
/** The manual promises 30 s, and timers are late on a busy machine. */
const maxSilentSeconds = 25
const maxSubjects = 3
/** Aligns the line with progress lines, which start with the time. */
const timeColumn = ' '.repeat(10)

/** These never wait for the user, so they also report a wait that has no subject, such as one for git or npm. */
const unattendedCommands = new Set([...stoppableCommands, 'drift', 'import', 'keep', 'status', 'trust'])

/** `run` must print through the terminal that it is given. */
export async function reportWaitsDuring<T>(
  command: string,
  terminal: TerminalOutput,
  run: (terminal: TerminalOutput) => Promise<T>,
): Promise<T> {
  forgetWaits()
  const status = terminal.live ? createStatusLine(terminal) : null
  const output = status?.terminal ?? terminal
  let [seconds, silentSeconds] = [0, 0]
  const timer = setInterval(() => {
    seconds += 1
    const line = status === null ? null : describeLongWait(Math.floor(seconds / secondsPerWait))
    status?.show(line)
    silentSeconds = line === null ? silentSeconds + 1 : 0
    if (silentSeconds < maxSilentSeconds) return
    const subjects = listCurrentWaits()
    if (subjects.length === 0 && !unattendedCommands.has(command)) return
    output.note(`${timeColumn}${describeWaits(command, subjects)}\n`)
    silentSeconds = 0
  }, 1000).unref()
  // Standard output does not end a silence, because it may go to a file.
  const note = (text: string): void => {
    if (text !== '') silentSeconds = 0
    output.note(text)
  }
  try {
    return await run({ ...output, note })
  } finally {
    clearInterval(timer)
    status?.show(null)
  }
}

/** For example "    1:12  [1/2] waiting for pve1 to create wiki (43%, 130 MiB downloaded)". */
function describeLongWait(reportCount: number): string | null {
  const waits = listLongWaits(minShownSeconds)
  const index = reportCount % waits.length
  const wait = waits[index]
  if (wait === undefined) return null
  const elapsed = `${Math.floor(wait.seconds / 60)}:${String(wait.seconds % 60).padStart(2, '0')}`
  const position = waits.length === 1 ? '' : `[${index + 1}/${waits.length}] `
  return `${elapsed.padStart(8)}  ${position}waiting for ${wait.subject}`
}

function describeWaits(command: string, subjects: readonly string[]): string {
  if (subjects.length === 0) return `quorate ${command} is still running`
  const more = subjects.length > maxSubjects ? `; and ${subjects.length - maxSubjects} more` : ''
  return `still waiting for ${sanitizeForDisplay(subjects.slice(0, maxSubjects).join('; '))}${more}`
}

/** A line at the bottom of an interactive terminal, which is rewritten in place and removed before any other output. */
interface StatusLine {
  /** All other output must go through this. */
  readonly terminal: TerminalOutput
  /** Null removes the line. */
  show(text: string | null): void
}

const eraseLine = '\r\u001B[2K'
// The terminal cuts off a long line, because a secret that was cut off here could no longer be masked.
const [disableWrapping, enableWrapping] = ['\u001B[?7l', '\u001B[?7h']

function createStatusLine(terminal: TerminalOutput): StatusLine {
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
