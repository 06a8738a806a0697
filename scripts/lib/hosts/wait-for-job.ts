/** Waits for a background job on a host, and shows its progress. See host-script/job.sh. */
import { timeoutFactor } from '../bundle/timeout-factors.ts'
import { failed, FailureError, type Failure } from '../failure.ts'
import type { Clock } from '../clock.ts'
import { formatGibibytes } from '../format-bytes.ts'
import { tolerateLostConnection } from './call-errors.ts'
import { doublingPauses, pollUntil } from './poll-until.ts'
import type { Session } from './session.ts'

/** A job may restart the VPN through which its host is reached. */
const maxUnreachableMs = 300_000

export interface HostJobContext {
  readonly session: Session
  readonly clock: Clock
  /** Called repeatedly while the job runs. */
  readonly keepLease: () => Promise<void>
}

export interface AwaitedHostJob<Status> {
  readonly host: string
  /** Completes "waiting for pve1 to …". */
  readonly activity: string
  readonly query: () => Promise<Status>
  readonly isRunning: (status: Status) => boolean
  /** The end of the job's log, from which its progress is shown. */
  readonly readLog?: (status: Status) => string
  /** Includes the timeout factor. */
  readonly limitMs: number
  /** Gets the number of earlier pauses. By default they double, up to 2 s. */
  readonly pauseMs?: (count: number) => number
  /** For the failure if the host stops responding. The code defaults to that of the last error. */
  readonly ifUnreachable: Pick<Failure, 'now' | 'next'> & Partial<Pick<Failure, 'code'>>
}

/**
 * Returns the job's status once it has ended, failed or vanished, or its running status at the limit. Never stops the
 * job. Throws a FailureError if the host does not respond for five minutes, times its timeout factor.
 */
export async function waitForHostJob<Status extends object>(
  { session, clock, keepLease }: HostJobContext,
  { host, activity, query, isRunning, readLog, limitMs, pauseMs, ifUnreachable }: AwaitedHostJob<Status>,
): Promise<Status> {
  const end = clock.now() + limitMs
  let respondedAt = clock.now()
  let isLeaseInDoubt = false
  let log = ''
  const last = await pollUntil<Status | FailureError>(clock, {
    awaited() {
      const progress = describeJobProgress(log)
      return `${host} to ${activity}${progress === null ? '' : ` (${progress})`}`
    },
    async poll() {
      const result = await query().catch(tolerateLostConnection)
      if (result instanceof FailureError) return result
      respondedAt = clock.now()
      log = readLog?.(result) ?? ''
      return result
    },
    isDone: (result) => !(result instanceof FailureError) && !isRunning(result),
    deadline: (result) =>
      result instanceof FailureError ? respondedAt + maxUnreachableMs * timeoutFactor(session, host) : end,
    pauseMs: pauseMs ?? doublingPauses(100, 2000),
    // Renewing the lease may need the host that does not respond, and waiting changes nothing.
    async beforePause() {
      isLeaseInDoubt = (await keepLease().catch(tolerateLostConnection)) instanceof FailureError
    },
  })
  if (last instanceof FailureError) {
    const what = `${host} stopped responding while quorate waited for it to ${activity}: ${last.failure.what}`
    throw failed(last.failure.code, host, { what, ...ifUnreachable, cause: last })
  }
  if (isLeaseInDoubt) await keepLease()
  return last
}

const size = String.raw`\d{1,4}(?:\.\d\d?)? (?:B|[KMGTP]iB)`

/** `percent` is absent if the program does not know the total. */
interface JobProgress {
  readonly amount: string
  readonly percent?: string | undefined
}

/**
 * The progress contains only numbers and units from the log, so no other text of a host can reach the terminal this
 * way. The formats are those of qemu-server 9.2.6 and pve-storage 9.1.7.
 */
const progressFormats: readonly (readonly [RegExp, (fields: readonly (string | undefined)[]) => JobProgress])[] = [
  // The import, clone or migration of a VM's disk: QemuImage.pm and BlockJob.pm.
  [
    new RegExp(String.raw`transferred (${size} of ${size}) \((\d{1,3})(?:\.\d+)?%\)`, 'g'),
    ([amount = '', percent]) => ({ amount, percent }),
  ],
  // A live migration: QemuMigrate.pm. Memory that changes is sent again, so there is no percentage.
  [
    new RegExp(String.raw`transferred (${size} of ${size}) VM-state`, 'g'),
    ([amount]) => ({ amount: `${amount} of memory` }),
  ],
  // The backup of a VM: VZDump/QemuServer.pm.
  [
    new RegExp(String.raw`\b(\d{1,3})% \((${size} of ${size})\) in `, 'g'),
    ([percent, amount = '']) => ({ amount, percent }),
  ],
  // The restore of a VM: vma and pbs-restore.
  [/progress (\d{1,3})% \(read (\d{1,15}) bytes/g, ([percent, bytes]) => ({ amount: formatBytes(bytes), percent })],
  // An offline migration with "dd status=progress".
  [/\b(\d{1,15}) bytes \([^()]{1,40}\) copied/g, ([bytes]) => ({ amount: formatBytes(bytes) })],
  // An offline migration with "zfs send -v".
  [/\d\d:\d\d:\d\d +(\d{1,4}(?:\.\d\d?)?)([KMGT]) +[^\s@]+@/g, ([number, unit]) => ({ amount: `${number} ${unit}iB` })],
  // "wget --progress=dot:giga". A line has its offset and a dot for each MiB, and gets its percentage once it is full.
  [/(?:(\d{1,3})% +\S+ +\S+\s+)?\b(\d{1,12})K (\.[. ]*)(?:(\d{1,3})%(?= +\S+ *\S*\s*$))?/g, describeDownload],
]

/** For example "43%, 1.3 GiB of 3.0 GiB". Null if the last three lines have no progress, or say that it is complete. */
export function describeJobProgress(log: string): string | null {
  const lines = log.split(/[\r\n]+/).filter((line) => line.trim() !== '')
  const tail = lines.slice(-3).join('\n')
  const [last] = progressFormats
    .flatMap(([pattern, decode]) => [...tail.matchAll(pattern)].map((match) => ({ match, decode })))
    .toSorted((a, b) => b.match.index - a.match.index)
  if (last === undefined) return null
  const { amount, percent } = last.decode(last.match.slice(1))
  if (percent === '100') return null
  return percent === undefined ? amount : `${percent}%, ${amount}`
}

function formatBytes(bytes: string | undefined): string {
  return formatGibibytes(Number(bytes))
}

function describeDownload([earlier, offset, dots = '', own]: readonly (string | undefined)[]): JobProgress {
  const bytes = Number(offset) * 1024 + dots.replaceAll(' ', '').length * 2 ** 20
  return { amount: `${formatGibibytes(bytes)} downloaded`, percent: own ?? earlier }
}
