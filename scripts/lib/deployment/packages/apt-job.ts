/** Starts an apt job in its own systemd unit on a host, and follows its log until it ends. */
import { FailureError, type Failure } from '../../failure.ts'
import type { Clock } from '../clock.ts'
import type { DeployEventListener } from '../event.ts'
import { HostRefusedCallError } from '../host/host-refusal.ts'
import type { Session } from '../host/session.ts'
import { queryAptJob, startAptJob, type AptJob, type AptJobResult } from '../host/client/packages.ts'
import { MalformedHostReplyError } from '../host/malformed-reply.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'

export interface PackageInstallContext {
  readonly session: Session
  readonly clock: Clock
  readonly report: DeployEventListener
  /** Called repeatedly while the job runs, which can take minutes. */
  keepLease(): Promise<void>
}

export interface FinishedAptJob extends AptJobResult {
  readonly log: readonly string[]
}

const pollIntervalMs = 1000
/** quorate gives up on a host that does not respond for this long. The installation continues on the host. */
const unreachableTimeoutMs = 90_000

/** Starts the job and waits for it to end. Throws a FailureError if the host stops responding. */
export async function runAptJob(tools: PackageInstallContext, host: string, job: AptJob): Promise<FinishedAptJob> {
  const start = () => startAptJob(tools.session, host, job)
  await start().catch(async (error: unknown) => {
    if (!(error instanceof HostRefusedCallError) || error.reason !== 'busy') throw error
    // Wait for the job of a killed run to end first.
    await waitForAptJob(tools, host)
    await start()
  })
  return waitForAptJob(tools, host)
}

/** Waits for the host's current apt job to end, even if another run started it. */
export async function waitForAptJob(
  { session, clock, report, keepLease }: PackageInstallContext,
  host: string,
): Promise<FinishedAptJob> {
  const log: string[] = []
  let lastResponseAt = clock.now()
  for (;;) {
    await keepLease()
    const status = await queryAptJob(session, host, { skipLines: log.length }).catch((error: unknown) => {
      if (
        error instanceof HostRefusedCallError ||
        error instanceof MalformedHostReplyError ||
        !(error instanceof FailureError)
      )
        throw error
      if (clock.now() > lastResponseAt + unreachableTimeoutMs * timeoutFactor(session, host))
        throw hostUnreachableError(host, error)
      return null
    })
    if (status !== null) {
      lastResponseAt = clock.now()
      const newLines = completeLines(status.log, status.result !== null)
      log.push(...newLines)
      for (const detail of newLines.filter(isWorthReporting)) report({ kind: 'installing', host, detail })
      const finished = status.result === null ? null : { ...status.result, log }
      // A long log arrives in chunks, so poll until no lines are left.
      if (finished !== null && newLines.length === 0) return finished
      if (finished !== null) continue
    }
    await clock.sleep(pollIntervalMs)
  }
}

/** Drops the last line while it may still be incomplete. */
function completeLines(output: string, isFinished: boolean): readonly string[] {
  const lines = output.split('\n')
  const last = lines.pop() ?? ''
  return isFinished && last !== '' && lines.length === 0 ? [last] : lines
}

/** Filters out the boilerplate that apt prints on every call. */
function isWorthReporting(line: string): boolean {
  return line.trim() !== '' && !/^(?:Reading |Building |\(Reading |Selecting |Hit:|Inst |Conf |source-file )/.test(line)
}

function hostUnreachableError(host: string, cause: FailureError): FailureError {
  const failure: Failure = {
    code: 'host-unreachable',
    what: `${host} stopped responding while apt was running: ${cause.failure.what}`,
    where: host,
    now: 'apt continues in the background; no file was changed on any host',
    next: `check that ${host} is reachable and deploy again; quorate first finishes the interrupted job`,
  }
  return new FailureError(failure, 4, { cause })
}
