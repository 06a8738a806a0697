/** Turns SIGINT and SIGTERM into a request to stop, for the commands that can stop between two pieces of work. */
import type { TerminalOutput } from './terminal.ts'

/** Calls `stop` at the first signal. */
export type InterruptListener = (stop: () => void) => void

/** `shutdown` and `startup` are missing, because the nodes do that work themselves. */
export const stoppableCommands: ReadonlySet<string> = new Set([
  'deploy',
  'maintenance end',
  'maintenance start',
  'rebuild',
  'release',
  'replace',
  'restore',
  'restore-test',
  'upkeep',
])

const notice = `
interrupted: quorate finishes the work in progress, and then stops.
  Press Ctrl-C again to quit now. Hosts roll back an unconfirmed step by themselves,
  and the next run finishes or rolls back the rest.
`

/** Undefined if a signal should end the process at once, as it does in a dry run. */
export function watchForInterruption(
  command: string,
  { apply }: { readonly apply?: boolean },
  onInterrupt: InterruptListener,
  terminal: TerminalOutput,
): AbortSignal | undefined {
  if (apply !== true || !stoppableCommands.has(command)) return undefined
  const controller = new AbortController()
  onInterrupt(() => {
    controller.abort()
    terminal.note(notice)
  })
  return controller.signal
}

/** One Ctrl-C can arrive twice, from the terminal and from npx, which passes it on. */
const duplicateSignalMs = 200

/** Only a later SIGINT ends the process. CI systems send SIGTERM shortly before they kill, and the step may finish by then. */
export function listenForSignals(stop: () => void): void {
  let firstAt: number | undefined
  const onSignal = (signal: NodeJS.Signals) => {
    if (firstAt === undefined) {
      firstAt = performance.now()
      stop()
    } else if (signal === 'SIGINT' && performance.now() - firstAt > duplicateSignalMs) process.exit(130)
  }
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal)
}
