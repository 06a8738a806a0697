/**
 * Renders the units that run on a node between deployments. They monitor replication, backups and disks, and save
 * unreplicated data when a failed node returns.
 */
import {
  noEffect,
  serviceDefinition,
  serviceLabPath,
  type HostAction,
  type ManagedFile,
  type Lab,
  type Part,
} from '../renderer.ts'
import { stopAndDisableUnitActions } from '../shared/units/stop-and-disable.ts'
import { selectGuestsByNameOrTag } from './guests/select-guests.ts'
import health from './health.py'
import cephHealth from './health-ceph.py'
import rescue from './rescue.sh'
import type { ProxmoxService } from './schema.ts'
import { formatGuestReplicationJobs, listHaGuests } from './ha/replication-jobs-and-ha-guests.ts'

/** The targets that health.py checks the node against. */
export type BackupAndReplicationTargets = {
  /** The storage that backups go to. */
  readonly backups: string | null
  readonly guests: readonly {
    readonly name: string
    readonly vmid: number
    /** The nodes that have a replica of the guest's disks. */
    readonly copies: readonly string[]
    readonly lossMinutes: number | null
    readonly backupHours: number | null
  }[]
  /** Absent unless the lab has services/ceph.yaml. */
  readonly ceph?: { readonly acceptedChecks: readonly string[] }
}

/** The backup interval, plus half a day for the backup itself and those queued before it. */
const maxBackupAgeHours = { daily: 36, weekly: 180 }

/** Returns null if the nodes have nothing to monitor. */
export function listBackupAndReplicationTargets(
  lab: Lab,
  { backups, watch }: ProxmoxService,
): BackupAndReplicationTargets | null {
  const replicated = listHaGuests(lab).filter((haGuest) => formatGuestReplicationJobs(haGuest) !== null)
  const replicaNodes = new Map(replicated.map(({ host, nodes }) => [host.name, nodes]))
  const guests = selectGuestsByNameOrTag(lab, Object.keys(lab.hosts))
    .filter(({ guest }) => guest.lossMinutes !== undefined || guest.backup !== undefined)
    .map(({ name, guest: { vmid, lossMinutes = null, backup } }) => ({
      name,
      vmid,
      copies: replicaNodes.get(name) ?? [],
      lossMinutes,
      backupHours: backup === undefined ? null : maxBackupAgeHours[backup],
    }))
  const cephService = serviceDefinition<{ readonly acceptedChecks?: readonly string[] }>(lab, 'ceph')
  const ceph = cephService === null ? {} : { ceph: { acceptedChecks: cephService.acceptedChecks ?? [] } }
  const hasCephAlerts = cephService !== null && serviceDefinition(lab, 'prometheus') !== null
  return (watch ?? (guests.length > 0 || hasCephAlerts)) ? { backups: backups?.storage ?? null, guests, ...ceph } : null
}

export function renderHealthCheckAndRescueUnits(node: string, targets: BackupAndReplicationTargets): readonly Part[] {
  const hasReplicas = targets.guests.some(({ copies }) => copies.includes(node))
  return [healthPart(node, targets), ...(hasReplicas ? [rescuePart] : [])]
}

function healthPart(node: string, targets: BackupAndReplicationTargets): Part {
  const timer = 'quorate-health.timer'
  const acts: readonly HostAction[] = [
    { unit: timer, do: 'enable' },
    { unit: timer, do: 'restart' },
  ]
  const files = [
    plainFile('/etc/quorate/health.py', healthScript(targets)),
    plainFile('/etc/quorate/promises.json', `${JSON.stringify({ node, ...targets }, null, 2)}\n`),
    unitFile('quorate-health.service', healthService, []),
    unitFile(timer, healthTimer, acts),
  ]
  // Deletes the metrics file, because Prometheus would otherwise keep reporting its last values forever.
  const removeMetrics = {
    run: ['sh', '-c', 'rm -f "${QUORATE_ROOT-}/var/lib/prometheus/node-exporter/quorate-health.prom"'],
  }
  return hostPart('proxmox.health', files, [...stopAndDisableUnitActions(timer), removeMetrics])
}

/** Inserts the Ceph check before the results are written. Labs without Ceph get the script unchanged. */
function healthScript({ ceph }: BackupAndReplicationTargets): string {
  if (ceph === undefined) return health.text
  return health.text.replace(/^for about in troubles:$/m, (line) => `\n\n${cephHealth.text}${line}`)
}

const healthService = `[Unit]
Description=Look after copies, backups and disks of guests

[Service]
Type=oneshot
Environment=LC_ALL=C
ExecStart=/usr/bin/python3 /etc/quorate/health.py
TimeoutStartSec=10min
LogLevelMax=notice
Nice=10
`

const healthTimer = `[Unit]
Description=Look after copies, backups and disks of guests, every five minutes

[Timer]
OnActiveSec=1min
OnUnitActiveSec=5min

[Install]
WantedBy=timers.target
`

/** corosync starts after this unit but does not require it, so the node joins its cluster even if the unit fails. */
const holdService = `[Unit]
Description=Hold guests' disks as they are, before the cluster can overwrite them
After=zfs.target pve-cluster.service
Before=corosync.service quorate-rescue.service
Wants=quorate-rescue.service

[Service]
Type=oneshot
ExecStart=/bin/sh /etc/quorate/rescue.sh hold
RemainAfterExit=yes
TimeoutStartSec=60
`

const rescueService = `[Unit]
Description=Save the disks of guests that went elsewhere while this node was dead
After=corosync.service
StartLimitIntervalSec=0

[Service]
ExecStart=/bin/sh /etc/quorate/rescue.sh settle
Restart=on-failure
RestartSec=15
`

const rescuePart = hostPart(
  'proxmox.rescue',
  [
    plainFile('/etc/quorate/rescue.sh', rescue.text),
    unitFile('quorate-hold.service', holdService, []),
    unitFile('multi-user.target.d/quorate-hold.conf', '[Unit]\nWants=quorate-hold.service\n', []),
    unitFile('quorate-rescue.service', rescueService, []),
  ],
  [{ run: ['systemctl', 'daemon-reload'] }],
)

function hostPart(id: string, files: readonly ManagedFile[], removalActions: readonly HostAction[]): Part {
  const needs = { packages: {}, directories: [] }
  return {
    id,
    layer: 1,
    reach: 'host',
    files,
    onRemove: { ...noEffect, acts: removalActions },
    needs,
    check: [],
    probe: [],
  }
}

function unitFile(name: string, text: string, acts: readonly HostAction[]): ManagedFile {
  return {
    ...plainFile(`/etc/systemd/system/${name}`, `# Written by quorate: edit the lab, not this file.\n${text}`),
    onChange: { ...noEffect, acts: [{ run: ['systemctl', 'daemon-reload'] }, ...acts] },
  }
}

function plainFile(path: string, text: string): ManagedFile {
  const from = [serviceLabPath('proxmox')]
  return { path, mode: '0644', owner: 'root:root', store: 'disk', text: [text], from, onChange: noEffect }
}
