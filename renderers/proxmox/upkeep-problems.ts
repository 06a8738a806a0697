/** Finds what would stop scheduled updates. The nodes may have these settings although the lab does not. */
import { serviceLabPath, warningFinding, type Finding, type Lab } from '../renderer.ts'
import { listHaGuests, defaultReplicationRateMBps } from './ha/replication-jobs-and-ha-guests.ts'
import type { ProxmoxService } from './schema.ts'

export function findScheduledUpdateObstacles(lab: Lab, service: ProxmoxService): readonly Finding[] {
  return lab.upkeep?.window === undefined ? [] : [...checkRepository(service), ...checkMigrationLimit(lab, service)]
}

function checkRepository({ repository }: ProxmoxService): readonly Finding[] {
  if (repository !== undefined) return []
  const message =
    'the lab schedules updates but chooses no package repository, and the default repository blocks updates on a node without a subscription'
  const help = 'add  repository: no-subscription  or, with a subscription,  repository: enterprise'
  return [warningFinding('updates-without-repository', serviceLabPath('proxmox', 'repository'), message, help)]
}

/** A lab in which any guest has "survives" gets a default limit. */
function checkMigrationLimit(lab: Lab, { ha, datacenter }: ProxmoxService): readonly Finding[] {
  const isStarted = Object.values(ha?.resources ?? {}).some(({ state = 'started' }) => state === 'started')
  const hasDefault = listHaGuests(lab).length > 0
  if ((!isStarted && !hasDefault) || datacenter?.bandwidth !== undefined) return []
  const message = hasDefault
    ? `scheduled updates migrate guests at the default of ${defaultReplicationRateMBps} MB/s, which may not fit into the window`
    : 'scheduled updates refuse a node with HA guests unless migrations have a bandwidth limit, and the lab sets none'
  const help = 'add  datacenter: { bandwidth: 50 }  with the MB/s that the link can spare'
  return [
    { ...warningFinding('updates-without-bandwidth', serviceLabPath('proxmox', 'ha'), message, help), onKey: true },
  ]
}
