/** Renders the nodes' health check, which the proxmox service or else "notify" deploys. */
import { serviceDefinition, type Lab, type LabPath, type Part } from '../../renderer.ts'
import { findBackupInterval, isBackedUpByExistingJob } from '../model/backups.ts'
import { hostPart, plainFile, unitFile, stopAndDisableActions, enableAndRestartActions } from '../units/systemd.ts'
import cephHealth from './health-ceph.py'
import health from './health.py'
import storageHealth from './storage-health.py'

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

/** "watch" in services/proxmox.yaml. */
type WatchSetting = boolean | { readonly importedGuests: readonly number[] }

/**
 * Whether the proxmox service deploys the health check to its nodes. "survives" overrules "watch", because only this check
 * reports the data that a returning node has saved, or could not save.
 */
export function isWatchedByProxmoxService(lab: Lab): boolean {
  const service = serviceDefinition<{ readonly watch?: WatchSetting }>(lab, 'proxmox')
  if (service === null) return false

  const { watch } = service
  const hosts = Object.values(lab.hosts)
  if (hosts.some(({ guest }) => guest?.lossMinutes !== undefined)) return true
  if (typeof watch === 'boolean') return watch
  if (serviceDefinition(lab, 'ceph') !== null && serviceDefinition(lab, 'prometheus') !== null) return true

  const imported = watch?.importedGuests ?? []
  const backedUp = hosts.filter((host) => findBackupInterval(lab, host) !== undefined)
  const isAsImported = backedUp.every(
    (host) => imported.includes(host.guest!.vmid) && isBackedUpByExistingJob(lab, host),
  )
  return !isAsImported
}

export function renderHealthCheckPart(
  id: string,
  node: string,
  targets: BackupAndReplicationTargets,
  origin: LabPath,
): Part {
  const timer = 'quorate-health.timer'
  const files = [
    plainFile(origin, '/etc/quorate/health.py', storageHealth.text + healthScript(targets)),
    plainFile(origin, '/etc/quorate/promises.json', `${JSON.stringify({ node, ...targets }, null, 2)}\n`),
    unitFile(origin, 'quorate-health.service', healthService, []),
    unitFile(origin, timer, healthTimer, enableAndRestartActions(timer)),
  ]
  // Deletes the metrics file, because Prometheus would otherwise keep reporting its last values forever.
  const removeMetrics = 'rm -f "${QUORATE_ROOT-}/var/lib/prometheus/node-exporter/quorate-health.prom"'
  return hostPart(id, files, [...stopAndDisableActions(timer), { run: ['sh', '-c', removeMetrics] }])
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
