/** Traffic that a firewall would drop only later, when no rollback timer is left: established connections pass every probe. */
import { FailureError, type Exit, type Failure, nothingChanged } from '../../../failure.ts'
import type { Step } from '../../../rollout/rollout.ts'
import type { Course } from '../../step/course.ts'
import { checkClosedPorts, type PortCheck } from '../../traffic/check-closed-ports.ts'
import type { Findings } from '../../traffic/findings.ts'
import { checkPveFirewall } from '../../traffic/pve/check-pve-firewall.ts'
import { reportWarnings } from '../report-warnings.ts'
import type { Run } from '../run.ts'

const portChecks = new WeakMap<Course, PortCheck>()

/**
 * Before the first step. Reports warnings, and throws a FailureError (exit 4) if the run closes a port that a host of the lab uses, or introduces a flow
 * that Proxmox VE's firewall drops.
 */
export async function refuseBlockedTraffic(run: Run, course: Course): Promise<void> {
  const ports = await checkClosedPorts(run, course)
  portChecks.set(course, ports)
  refuseFindings(run, [ports.findings, await checkPveFirewall(run, course)], 4)
}

/**
 * Right before a step. Ports are closed last, and the steps in between may have started new clients. Throws a FailureError (exit 3), so that the earlier
 * steps are rolled back. `course`: the one that refuseBlockedTraffic was given.
 */
export async function refuseClosingStep(run: Run, course: Course, { writes }: Pick<Step, 'writes'>): Promise<void> {
  const findings = await portChecks.get(course)?.repeat(writes)
  if (findings !== undefined) refuseFindings(run, [findings], 3)
}

function refuseFindings(run: Run, all: readonly Findings[], exit: Exit): void {
  for (const findings of all) recordNotices(run, findings)
  const blockers = all.flatMap((findings) => findings.blockers)
  if (blockers.length === 0) return
  const ids = [...new Set(blockers.flatMap((blocker) => blocker.ids))].join(' ')
  const failure: Failure = {
    code: 'traffic-blocked',
    what: blockers.map(({ what }) => what).join('; '),
    where: [...new Set(blockers.flatMap(({ hosts }) => hosts))].join(', '),
    now: nothingChanged,
    next: `${blockers.map(({ fix }) => fix).join('; ')}; then deploy again. To deploy anyway, add --accept-outage ${ids}`,
  }
  throw new FailureError(failure, exit)
}

function recordNotices(run: Run, findings: Findings): void {
  const { progress } = run
  reportWarnings(run, findings.warnings)
  const known = progress.notices?.snippets ?? []
  const snippets = [...new Map([...known, ...findings.snippets].map((snippet) => [snippet.file, snippet])).values()]
  if (snippets.length > 0) progress.notices = { ...progress.notices, snippets }
}
