/** Leaves out of a run what must wait for a recovery, a maintenance or a major upgrade, and says so. */
import { withholdHaStates } from '../bundle/guests/withhold-guests.ts'
import { holdHaFiles } from '../proxmox/cluster/major-upgrade-hold.ts'
import type { HostFacts } from '../hosts/state/facts.ts'
import { listIgnoredHaGuests } from '../hosts/state/ignored-ha-guests.ts'
import { applyGuestHolds } from './guest-holds.ts'
import { reportDeploymentWarningsOnce } from '../engine/report-warnings.ts'
import type { DeploymentRun } from '../engine/run.ts'
import { findMaintenance } from '../hosts/state/find-maintenance.ts'

type Facts = ReadonlyMap<string, HostFacts>

export async function applyHolds(
  unrestricted: DeploymentRun,
  inspected: Facts,
): Promise<{ readonly run: DeploymentRun; readonly facts: Facts }> {
  const run = await applyGuestHolds(unrestricted, inspected)
  const absent = Object.keys(run.target.hosts).filter((host) => !inspected.has(host))
  // With the lab's state, HA would start a guest that quorate has shut down.
  const ignored = listIgnoredHaGuests(inspected, findMaintenance(inspected, run.target.hosts))
  const { target, facts, reasons } = holdHaFiles(withholdHaStates(run.target, ignored), inspected, absent)
  const upgrading = [...facts.values()].filter(({ hasNewerRepository }) => hasNewerRepository === true)
  reportDeploymentWarningsOnce(run, [
    ...reasons.values(),
    ...upgrading.map(
      ({ host }) =>
        `the package sources of ${host} are left alone, because a Proxmox source is set to a later Debian release; finish the upgrade (see quorate's docs/major-upgrade.md), or correct that source`,
    ),
  ])
  return { run: target === run.target ? run : { ...run, target }, facts }
}
