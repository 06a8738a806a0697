/** The problems on a host that need an administrator, from its inspection and from its own health check. Pure. */
import { describeLeftoverFile } from '../../bundle/leftover-files.ts'
import type { HostStatusReply } from '../client/inspection.ts'

/** One sentence for each problem, except those that the health check finds. */
export function describeHostProblems(status: HostStatusReply): readonly string[] {
  const describe = (kind: keyof typeof sentences) => (status[kind] === undefined ? [] : [sentences[kind]])
  const pin = status['kernel-pin']
  const nooutOsds = status['upkeep-noout']?.osds.match(/osd\.\d+/g)?.join(', ')
  const noout = `${nooutPrefix} ${nooutOsds}, so Ceph does not rebuild their data while they are down; run "quorate upkeep --apply" to remove the flag once they are up`
  const leftovers = status.leftover.filter(({ path }) => !status.managed.some((file) => file.path === path))
  return [
    ...describe('task-running'),
    ...describe('upkeep-open'),
    ...describe('shutting-down'),
    ...listLines(status['startup-problems']),
    ...describe('sshd-reduced'),
    ...(nooutOsds === undefined ? [] : [noout]),
    ...(pin === undefined ? [] : [describeKernelPin(pin.pinned, pin.failed)]),
    ...listLines(status.troubles),
    ...leftovers.map(({ path }) => describeLeftoverFile(path)),
  ]
}

function listLines(record: { readonly lines: string } | undefined): readonly string[] {
  return record?.lines.split('\n').filter((line) => line !== '') ?? []
}

/** Whether the list of open work says the same. `status --json` has both. */
export function isAboutOpenWork(problem: string): boolean {
  return [sentences['upkeep-open'], sentences['shutting-down'], nooutPrefix].some((text) => problem.startsWith(text))
}

const nooutPrefix = 'upkeep has set noout on'

const sentences = {
  'sshd-reduced':
    'a rollback restored an invalid file, so sshd runs without some of its settings and would not start at boot; fix the file that "sshd -t" names',
  'task-running': 'an update, migration or backup is running; see /var/lib/quorate/task/log',
  'upkeep-open': 'its update is unfinished; run "quorate upkeep --apply" to resume it',
  'shutting-down': 'a shutdown of the lab is running or has stopped halfway; "quorate startup --apply" undoes it',
}

function describeKernelPin(pinned: string | null, failed: string | null): string {
  const pin = `quorate has pinned ${pinned === null ? 'the old kernel' : `the kernel ${pinned}`}`
  return failed === null
    ? `${pin} until a newer one has booted; run "quorate upkeep --apply" to try the newer one`
    : `${pin}, because ${failed} did not boot; run "quorate upkeep --apply --retry-kernel" to try it again`
}

/** What a node's health check has stored, which is minutes older than the rest of `status`. */
export interface HealthCheckStatus {
  /** "outdated" if the check has stopped or has not run since the boot, and "none" if it is not installed. */
  readonly state: 'current' | 'outdated' | 'none'
  /** Null if there is no result. */
  readonly ageSeconds: number | null
  /** One sentence each. Empty unless the result is current. */
  readonly findings: readonly string[]
}

/** What the cluster says about a guest now. */
export interface LiveGuest {
  readonly name: string
  /** Null if the cluster does not list the guest. */
  readonly node: string | null
  readonly hasHaError: boolean
  /** The storage of its backup job, if that was listed and has no recent backup of the guest. */
  readonly overdueOn: string | null
  /** Whether another storage has backups of it, or may have some. */
  readonly mayHaveOtherBackups: boolean
}

/** The check runs every five minutes, and may take ten. */
const maxAgeSeconds = 20 * 60

/** The times are those of the node, in seconds. */
export function parseHealthCheck(stored: NonNullable<HostStatusReply['health']>): HealthCheckStatus {
  const age = stored.now - (stored.writtenAt ?? Number.NaN)
  // A result from the future, after the clock was set back, would otherwise stay current.
  const ageSeconds = age > -60 ? Math.max(0, age) : null
  if (ageSeconds === null || ageSeconds > maxAgeSeconds) return { state: 'outdated', ageSeconds, findings: [] }
  return { state: 'current', ageSeconds, findings: listLines(stored) }
}

export function describeHealthCheck({ state, findings }: HealthCheckStatus): readonly string[] {
  if (state !== 'outdated') return findings
  return [
    'replication, backups and disks have not been checked recently; run "systemctl start quorate-health.timer quorate-health.service"',
  ]
}

/** How the findings of health.py begin. Nodes keep an earlier release's script until their next deployment. */
const patterns = {
  missing: /^the cluster does not list (.+?), so /,
  haError: /^HA has given (\S+) up/,
  backup: /^(?:the newest backup of (\S+) |(\S+) has no backup)/,
  failover: /^(?:(?:the copy|the replication|\S+ has no copy) of (\S+) |(\S+) cannot start on another node)/,
}

/** Drops or corrects the findings of `node` that `guests` contradict. */
export function reconcileFindings(
  findings: readonly string[],
  node: string,
  guests: readonly LiveGuest[],
): readonly string[] {
  const findGuest = (name: string | undefined) => guests.find((each) => each.name === name)
  return findings.flatMap((finding) => {
    const missing = patterns.missing.exec(finding)?.[1]
    if (missing !== undefined) {
      const names = missing.split(', ').filter((name) => (findGuest(name)?.node ?? null) === null)
      if (names.length === 0) return []
      return `the cluster does not list ${names.join(', ')}, so their replicas and backups are not checked; run "quorate deploy" to see what to do`
    }
    const [haError, backup, failover] = [patterns.haError, patterns.backup, patterns.failover].map((pattern) => {
      const match = pattern.exec(finding)
      return findGuest(match?.[1] ?? match?.[2])
    })
    const guest = haError ?? backup ?? failover
    if (guest === undefined) return finding
    // The guest's new node checks it from now on.
    if (guest.node !== node || haError?.hasHaError === false || backup?.overdueOn === null) return []
    return backup?.mayHaveOtherBackups === true ? `on "${backup.overdueOn}", ${finding}` : finding
  })
}
