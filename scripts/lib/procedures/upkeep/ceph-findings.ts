/** Adds what Ceph means for each node's update to the survey and the plan. */
import { mapConcurrently } from '../../map-concurrently.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { findCephPackageRisks, findCephReleaseChange, listCephPackageUpdates } from './ceph-releases.ts'
import { findCephObstaclesToUpdate, isCephMember } from './ceph-waits.ts'
import type { UpdateStatus } from './host-status.ts'
import type { HostUpdatePlan } from './plan-updates.ts'
import type { RollingUpdateRequest } from './request.ts'
import type { UpdateSurvey } from './survey-updates.ts'

export function addCephFindingsToSurveys(
  request: RollingUpdateRequest,
  surveys: readonly UpdateSurvey[],
): Promise<readonly UpdateSurvey[]> {
  return mapConcurrently(surveys, async (survey) => {
    const { ceph, apply } = request
    const { host } = survey
    if (ceph === undefined || !isCephMember(request, host)) return survey
    const releaseChange = await findCephReleaseChange(request, host, survey)
    // With --apply, Ceph is asked when the node is next.
    const obstacles = apply ? [] : await findCephObstaclesToUpdate(request, ceph.firstReading, host)
    return {
      ...survey,
      refusals: [
        ...survey.refusals,
        ...findCephPackageRisks(request, host, survey),
        ...(releaseChange === null ? [] : [releaseChange]),
      ],
      warnings: [...survey.warnings, ...obstacles.map(({ why }) => `the update cannot start at the moment: ${why}`)],
    }
  })
}

/** A node whose daemons run an old version is not up to date, even if apt has nothing to install. */
export function addCephNotesToPlan(
  request: RollingUpdateRequest,
  plan: HostUpdatePlan,
  status: UpdateStatus,
): HostUpdatePlan {
  const { only, apply } = request
  const { outdatedCephDaemons, nooutOsds, unconfirmedNooutOsds } = status
  const isOutdated = outdatedCephDaemons.length > 0
  const isSelected = only.length === 0 || only.includes(plan.host)
  const notes = [
    ...(isOutdated
      ? [
          `not yet restarted with the new version of Ceph: ${outdatedCephDaemons.join(', ')}; upkeep restarts the monitors of all nodes first`,
        ]
      : []),
    ...(nooutOsds.length > 0
      ? [`noout stays on ${nooutOsds.join(', ')} until "quorate upkeep --apply" finds them up`]
      : []),
    ...(unconfirmedNooutOsds.length > 0
      ? [
          `a change of noout was interrupted; unless you set that flag yourself, run "ceph osd unset-group noout ${unconfirmedNooutOsds.join(' ')}", and then "quorate upkeep --apply"`,
        ]
      : []),
    ...(isSelected && isCephMember(request, plan.host) ? describeCephRestarts(request, plan, status) : []),
  ]
  const due = isSelected && !apply ? ({ state: 'pending', seconds: 60 } as const) : ({ state: 'waiting' } as const)
  return {
    ...plan,
    ...(isOutdated && plan.state === 'up-to-date' && due),
    notes: unique([...plan.notes, ...notes]),
  }
}

function describeCephRestarts(
  { postponeRestarts, apply, only, ceph }: RollingUpdateRequest,
  plan: HostUpdatePlan,
  { outdatedCephDaemons, cephadmDaemons }: UpdateStatus,
): readonly string[] {
  if (cephadmDaemons.length > 0 && plan.packages.some(({ name }) => name.startsWith('ceph')))
    return [
      `not restarted with a new version, because cephadm runs them in containers: ${cephadmDaemons.join(', ')}; update them with "ceph orch upgrade start"`,
    ]
  if (outdatedCephDaemons.length + listCephPackageUpdates(plan).length === 0) return []
  if (postponeRestarts) return ["--postpone-restarts postpones only reboots; Ceph's daemons are still restarted"]
  const isPartial = only.length > 0 && ceph?.members.some((host) => !only.includes(host)) === true
  return isPartial && !apply && plan.restart.length > 0
    ? ['the reboot is postponed if Ceph on the nodes that --only excludes must get the new version first']
    : []
}
