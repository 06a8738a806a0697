/** Keeps a run from giving a guest an empty disk in place of its data, and from changing the wrong volume. */
import { findOtherOwner } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { isConfigOfGuest, wildcardNodeInGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { listAttachedDisks } from '../../bundle/guests/guest-disks.ts'
import { refused } from '../../failure.ts'
import { isHostSelectedByOnlyOption } from '../../hosts/host-selection.ts'
import { findDiskProblems } from '../../proxmox/guests/disk-problems.ts'
import { listGuestHardwareStates } from '../../proxmox/guests/hardware-state.ts'
import { describeLentVolume } from '../../proxmox/storage-users.ts'
import type { TargetVsHostsComparison } from '../compare-with-hosts.ts'
import { reportDeploymentWarningsOnce } from '../../engine/report-warnings.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/** A problem of a guest that the run has no reason to change is only a warning. */
export function refuseDiskProblems(
  run: Pick<DeploymentRun, 'only' | 'override' | 'progress' | 'report'>,
  { facts, target, assessment }: Pick<TargetVsHostsComparison, 'facts' | 'target' | 'assessment'>,
): void {
  const drifted = assessment.drifted.filter(({ host }) => isHostSelectedByOnlyOption(run, host))
  const changing = new Set([...assessment.changes, ...drifted].map(({ path }) => wildcardNodeInGuestConfigPath(path)))
  const guests = listGuestHardwareStates(facts, target)
  const problems = findDiskProblems(guests)
  const inRun = problems.filter(({ guest }) => changing.has(wildcardNodeInGuestConfigPath(guest.path)))
  const blocking = inRun.filter(({ isBlocking }) => isBlocking === true)
  const settled = [...blocking, ...inRun.filter(({ repair }) => repair !== undefined && run.override.length > 0)]
  const isLeaving = (owner: number) =>
    assessment.changes.some(({ path }) => isConfigOfGuest(path, owner)) &&
    target.guestOrder?.some(({ vmid }) => vmid === owner) !== true
  const lent = guests.flatMap(({ name, vmid, actual }) =>
    listAttachedDisks(actual).flatMap((disk) => {
      const owner = findOtherOwner(disk, vmid)
      return owner !== undefined && isLeaving(owner) ? [describeLentVolume(name, disk.source, `guest ${owner}`)] : []
    }),
  )
  reportDeploymentWarningsOnce(run, [
    ...problems.flatMap((problem) => (settled.includes(problem) ? [] : [`${problem.what}; ${problem.next}`])),
    ...lent,
  ])
  if (blocking.length === 0) return
  throw refused('hardware-conflict', unique(blocking.map(({ guest }) => guest.name)).join(', '), {
    what: blocking.map(({ what }) => what).join('; '),
    next: unique(blocking.map(({ next }) => next)).join('; '),
  })
}
