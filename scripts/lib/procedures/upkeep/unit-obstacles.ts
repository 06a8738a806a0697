/** A host is not rebooted while a unit of the lab would not start again. */
import type { LabRendering } from '../../bundle/rendering.ts'
import type { Session } from '../../hosts/session.ts'
import { describeUnitBootProblem, findUnitBootProblems } from '../../hosts/state/boot-units.ts'
import { inspectHost } from '../../hosts/state/inspect.ts'
import { buildUnitInspectionQuery } from '../../hosts/state/survey.ts'
import { queryUpdateStatus, type UpdateStatus } from './host-status.ts'
import type { RollingUpdateRequest } from './request.ts'

export function createUnitObstacleCheck(
  session: Session,
  target: LabRendering,
): RollingUpdateRequest['findUnitObstacles'] {
  return async (host) => {
    const facts = await inspectHost(host, session, buildUnitInspectionQuery(target, host))
    return findUnitBootProblems(facts, target.hosts[host])
      .filter(({ isDrift }) => isDrift)
      .map(describeUnitBootProblem)
  }
}

/** For every decision about a reboot. It asks the host each time, because an update may disable a unit. */
export async function queryStatusWithUnitObstacles(request: RollingUpdateRequest, host: string): Promise<UpdateStatus> {
  const status = await queryUpdateStatus(request, host)
  return { ...status, obstacles: [...status.obstacles, ...(await request.findUnitObstacles(host))] }
}
