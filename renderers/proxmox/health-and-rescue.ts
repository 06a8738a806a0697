/**
 * Renders the units that run on a node between deployments. They monitor replication, backups and disks, and save
 * unreplicated data when a failed node returns.
 */
import { serviceDefinition, serviceLabPath, type Lab, type Part } from '../renderer.ts'
import { findBackupInterval } from '../shared/model/backups.ts'
import {
  isWatchedByProxmoxService,
  renderHealthCheckPart,
  type BackupAndReplicationTargets,
} from '../shared/health/health-check.ts'
import type { Reporter } from '../shared/model/findings.ts'
import { hostPart, plainFile, unitFile } from '../shared/units/systemd.ts'
import rescue from './rescue.sh'
import type { ProxmoxService } from './schema.ts'
import { findReplicatedGuests } from './ha/ha-guests.ts'
import { listLabGuests } from './definition.ts'

const origin = serviceLabPath('proxmox')

/** The backup interval, plus half a day for the backup itself and those queued before it. */
export const maxBackupAgeHours = { daily: 36, weekly: 180 }

/** Returns null if the nodes have nothing to monitor. */
export function listBackupAndReplicationTargets(
  lab: Lab,
  { backups }: ProxmoxService,
): BackupAndReplicationTargets | null {
  if (!isWatchedByProxmoxService(lab)) return null
  const replicated = findReplicatedGuests(lab)
  const guests = listLabGuests(lab).flatMap((host) => {
    const { vmid, lossMinutes = null } = host.guest
    const backup = findBackupInterval(lab, host)
    if (lossMinutes === null && backup === undefined) return []
    const backupHours = backup === undefined ? null : maxBackupAgeHours[backup]
    return { name: host.name, vmid, copies: replicated.get(host.name)?.nodes ?? [], lossMinutes, backupHours }
  })
  const cephService = serviceDefinition<{ readonly acceptedChecks?: readonly string[] }>(lab, 'ceph')
  const ceph = cephService === null ? {} : { ceph: { acceptedChecks: cephService.acceptedChecks ?? [] } }
  return { backups: backups?.storage ?? null, guests, ...ceph }
}

export function checkWatchSetting(report: Reporter, { watch }: ProxmoxService, lab: Lab): void {
  const survivor = listLabGuests(lab).find(({ guest }) => guest.lossMinutes !== undefined)
  if (watch !== false || survivor === undefined) return
  const message = `"watch: false" has no effect, because ${survivor.name} has "survives", which needs the nodes' health check`
  report.keyWarning('no-effect', message, 'remove it')
}

export function renderHealthCheckAndRescueUnits(node: string, targets: BackupAndReplicationTargets): readonly Part[] {
  const hasReplicas = targets.guests.some(({ copies }) => copies.includes(node))
  return [renderHealthCheckPart('proxmox.health', node, targets, origin), ...(hasReplicas ? [rescuePart] : [])]
}

/**
 * corosync starts after this unit but does not require it, so the node joins its cluster even if the unit fails. It
 * waits a minute at most: systemd spends TimeoutStopSec up to four times on a process that cannot be killed. The unit is
 * not ordered after zfs.target, which waits without a limit for units that a suspended pool blocks.
 */
const holdService = `[Unit]
Description=Hold guests' disks as they are, before the cluster can overwrite them
After=zfs-mount.service pve-cluster.service
Before=corosync.service quorate-rescue.service
Wants=quorate-rescue.service

[Service]
Type=oneshot
ExecStart=/bin/sh /etc/quorate/rescue.sh hold
RemainAfterExit=yes
TimeoutStartSec=55
TimeoutStopSec=1
`

const rescueService = `[Unit]
Description=Save the disks of guests that went elsewhere while this node was dead
After=corosync.service
StartLimitIntervalSec=0

[Service]
ExecStart=/bin/sh /etc/quorate/rescue.sh settle
Restart=on-failure
RestartSec=5
`

const rescuePart = hostPart(
  'proxmox.rescue',
  [
    plainFile(origin, '/etc/quorate/rescue.sh', rescue.text),
    unitFile(origin, 'quorate-hold.service', holdService, []),
    unitFile(origin, 'multi-user.target.d/quorate-hold.conf', '[Unit]\nWants=quorate-hold.service\n', []),
    unitFile(origin, 'quorate-rescue.service', rescueService, []),
  ],
  [{ run: ['systemctl', 'daemon-reload'] }],
)
