/** Keeps a run from giving a guest an empty disk in place of its data, and from changing the wrong volume. */
import { createRunRefusedError } from '../../../failure.ts'
import { isHostSelectedByOnlyOption } from '../../host-selection.ts'
import { findDiskProblems } from '../../proxmox-guests/disks/disk-problems.ts'
import { listGuestHardwareStates } from '../../proxmox-guests/disks/guest-state.ts'
import { wildcardNodeInGuestConfigPath } from '../../../bundle/guests/guest-config.ts'
import type { TargetVsHostsComparison } from '../compare-with-hosts.ts'
import { reportDeploymentWarningsOnce } from '../report-warnings.ts'
import type { DeploymentRun } from '../run.ts'

/** A problem of a guest that the run has no reason to change is only a warning. */
export function refuseDiskProblems(
  run: Pick<DeploymentRun, 'only' | 'progress' | 'report'>,
  { facts, target, assessment }: Pick<TargetVsHostsComparison, 'facts' | 'target' | 'assessment'>,
): void {
  const drifted = assessment.drifted.filter(({ host }) => isHostSelectedByOnlyOption(run, host))
  const changing = new Set([...assessment.changes, ...drifted].map(({ path }) => wildcardNodeInGuestConfigPath(path)))
  const problems = findDiskProblems(listGuestHardwareStates(facts, target))
  const refused = problems.filter(
    ({ guest, isBlocking }) => isBlocking === true && changing.has(wildcardNodeInGuestConfigPath(guest.path)),
  )
  reportDeploymentWarningsOnce(
    run,
    problems.flatMap((problem) => (refused.includes(problem) ? [] : [`${problem.what}; ${problem.next}`])),
  )
  if (refused.length === 0) return
  throw createRunRefusedError(
    'hardware-conflict',
    refused.map(({ what }) => what).join('; '),
    [...new Set(refused.map(({ guest }) => guest.name))].join(', '),
    [...new Set(refused.map(({ next }) => next))].join('; '),
  )
}
