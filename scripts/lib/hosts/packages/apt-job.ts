/** Starts an apt job in its own systemd unit on a host, and follows its log until it ends. */
import { failed } from '../../failure.ts'
import type { DeployEventListener } from '../event.ts'
import { HostRefusedCallError } from '../call-errors.ts'
import { queryAptJob, startAptJob, type AptJob, type AptJobResult } from '../client/packages.ts'
import { longJobHours, waitForHostJob, type HostJobContext } from '../wait-for-job.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'

export interface AptContext extends HostJobContext {
  readonly report: DeployEventListener
}

export interface FinishedAptJob extends AptJobResult {
  readonly log: readonly string[]
}

const maxLogLines = 200
const stillRunning = 'apt continues in the background; no file was changed on any host'

/**
 * Starts the job and waits for it to end. Reports apt's output only if the job fails. Throws a FailureError if it does
 * not end, or the host stops responding.
 */
export async function runAptJob(tools: AptContext, host: string, job: AptJob): Promise<FinishedAptJob> {
  const say = (detail: string) => tools.report({ kind: 'installing', host, detail })
  const names = job.packages.join(', ') || 'the packages of an earlier run'
  if (job.action === 'install') say(`installing ${names}`)
  const start = () => startAptJob(tools.session, host, job)
  await start().catch(async (error: unknown) => {
    if (!(error instanceof HostRefusedCallError) || error.reason !== 'busy') throw error
    // Wait for the job of a killed run to end first.
    await waitForAptJob(tools, host)
    await start()
  })
  const finished = await waitForAptJob(tools, host)
  if (finished.exit !== 0) for (const line of finished.log.filter(isWorthReporting).slice(-maxLogLines)) say(line)
  else if (job.action === 'install') say(`installed ${names}`)
  return finished
}

/** Waits for the host's current apt job to end, even if another run started it. */
export async function waitForAptJob(tools: AptContext, host: string): Promise<FinishedAptJob> {
  const { session, report } = tools
  const log: string[] = []
  const readNewLines = async (): Promise<{ readonly result: AptJobResult | null }> => {
    const status = await queryAptJob(session, host, { skipLines: log.length })
    const newLines = completeLines(status.log, status.result !== null)
    log.push(...newLines)
    for (const detail of newLines.filter(isWaitNotice)) report({ kind: 'installing', host, detail })
    // A long log arrives in chunks.
    return status.result !== null && newLines.length > 0 ? await readNewLines() : status
  }
  const hours = longJobHours * timeoutFactor(session, host)
  const { result } = await waitForHostJob(tools, {
    host,
    activity: 'install packages',
    query: readNewLines,
    isRunning: (status) => status.result === null,
    limitMs: hours * 3_600_000,
    ifUnreachable: {
      code: 'host-unreachable',
      now: stillRunning,
      next: `check that ${host} is reachable and deploy again; quorate first finishes the interrupted job`,
    },
  })
  if (result === null)
    throw failed('command-timeout', host, {
      what: `apt has been running on ${host} for ${hours} hours`,
      now: stillRunning,
      next: `check /var/lib/quorate/packages/log and "systemctl status quorate-packages" on ${host}, end the process that hangs, and deploy again`,
    })
  return { ...result, log }
}

/** Drops the last line while it may still be incomplete. */
function completeLines(output: string, isFinished: boolean): readonly string[] {
  const lines = output.split('\n')
  const last = lines.pop() ?? ''
  return isFinished && last !== '' && lines.length === 0 ? [last] : lines
}

/** packages.sh prints this while another program holds apt's locks, which explains a long wait. */
function isWaitNotice(line: string): boolean {
  return line.startsWith('waiting up to ')
}

/** Filters out the boilerplate that apt prints on every call. */
function isWorthReporting(line: string): boolean {
  return line.trim() !== '' && !/^(?:Reading |Building |\(Reading |Selecting |Hit:|Inst |Conf |source-file )/.test(line)
}
