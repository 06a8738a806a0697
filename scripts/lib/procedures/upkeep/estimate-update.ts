/** Estimates how long the update of one host takes. Pure. */
import { runsProxmox, type PerHost } from '../../../../renderers/renderer.ts'
import {
  addDurations,
  typicalSeconds,
  typicalTime,
  variableTime,
  type DurationEstimate,
} from '../../rollout/typical-times.ts'
import type { RollingUpdateRequest } from './request.ts'
import { listGuestsDownWithHost } from './affected-guests.ts'

interface PlannedHostUpdate {
  readonly host: string
  readonly packageCount: number
  /** The time for which its groups are watched, in total. */
  readonly soakSeconds: number
  readonly reboots: boolean
}

/** `guestNodes` maps each guest to its node. */
export function estimateHostUpdate(
  { lab, target, ceph }: RollingUpdateRequest,
  guestNodes: PerHost<string>,
  { host, packageCount, soakSeconds, reboots }: PlannedHostUpdate,
): DurationEstimate {
  const stopsGuests = reboots && listGuestsDownWithHost(target, guestNodes, host).length > 0
  // HA guests leave the node even if it does not reboot.
  const mayMigrate =
    runsProxmox(lab.hosts[host]) &&
    Object.values(guestNodes).includes(host) &&
    Object.values(lab.hosts).some((other) => other.name !== host && runsProxmox(other))
  return addDurations([
    typicalTime('updateHost'),
    { seconds: packageCount * typicalSeconds.updatePackage + soakSeconds },
    packageCount > 0 && variableTime('update-download', host),
    reboots && typicalTime(target.hosts[host]?.kind === 'node' ? 'rebootNode' : 'rebootGuest'),
    ...(stopsGuests ? [typicalTime('stopGuests'), typicalTime('startGuests')] : []),
    mayMigrate && variableTime('drain', host),
    reboots && ceph?.members.includes(host) === true && variableTime('ceph-recovery', host),
  ])
}
