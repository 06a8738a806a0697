/** Compares Ceph after a step with Ceph before it. What was already broken is ignored, so that fixes can be deployed. Pure. */
import { formatCephCheck, listBlockingCephChecks } from './health.ts'
import type { CephConnectionResults } from './new-connections.ts'
import type { CephReport } from './report.ts'

export interface CephSnapshot {
  readonly report: CephReport
  readonly connections: CephConnectionResults
}

/** Any interruption may cause these for longer than a step lasts. The next step waits until they have cleared. */
const recoveryChecks = /^(PG_DEGRADED|OBJECT_MISPLACED|SLOW_OPS|OSD_SLOW_PING_TIME_\w+)$/

export function listCephRegressions(
  before: CephSnapshot,
  after: CephSnapshot,
  acceptedChecks: readonly string[],
): readonly string[] {
  const running = listRunningDaemons(after.report)
  const known = [...acceptedChecks, ...before.report.checks.map(({ name }) => name)]
  return [
    ...listRunningDaemons(before.report).flatMap((daemon) => (running.includes(daemon) ? [] : [`${daemon} is down`])),
    ...[...after.connections].flatMap(([key, fault]) => (before.connections.get(key) === null ? (fault ?? []) : [])),
    ...listBlockingCephChecks(after.report, known)
      .filter(({ name }) => !recoveryChecks.test(name))
      .map(formatCephCheck),
  ]
}

function listRunningDaemons({ monitors, osds, managers, metadataServers }: CephReport): readonly string[] {
  return Object.entries({ mon: monitors, osd: osds, mgr: managers, mds: metadataServers }).flatMap(([type, daemons]) =>
    daemons.flatMap(({ id, isUp }) => (isUp ? [`${type}.${id}`] : [])),
  )
}
