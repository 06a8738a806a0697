/** What a node does for its guests while no deployer runs: it looks after copies, backups and disks, and keeps what it had when it died. */
import { quiet, servicePlace, type Act, type File, type Lab, type Part } from '../renderer.ts'
import { unitGone } from '../shared/units/unit-gone.ts'
import { guestsOf } from './guests/guests-of.ts'
import health from './health.py'
import rescue from './rescue.sh'
import type { ProxmoxService } from './schema.ts'
import { copiesOf, survivors } from './ha/survivors.ts'

/** What health.py holds the node against. */
export type Promises = {
  /** Their storage. */
  readonly backups: string | null
  readonly guests: readonly {
    readonly name: string
    readonly vmid: number
    /** Nodes that have its disks by replication. */
    readonly copies: readonly string[]
    readonly lossMinutes: number | null
    readonly backupHours: number | null
  }[]
}

/** The interval, and half a day for the backup itself and for those before it. */
const backupHours = { daily: 36, weekly: 180 }

/** Null where the nodes are not to look after anything. */
export function promisesOf(lab: Lab, { backups, watch }: ProxmoxService): Promises | null {
  const copied = survivors(lab).filter((survivor) => copiesOf(survivor) !== null)
  const copies = new Map(copied.map(({ host, nodes }) => [host.name, nodes]))
  const guests = guestsOf(lab, Object.keys(lab.hosts))
    .filter(({ guest }) => guest.lossMinutes !== undefined || guest.backup !== undefined)
    .map(({ name, guest: { vmid, lossMinutes = null, backup } }) => ({
      name,
      vmid,
      copies: copies.get(name) ?? [],
      lossMinutes,
      backupHours: backup === undefined ? null : backupHours[backup],
    }))
  return (watch ?? guests.length > 0) ? { backups: backups?.storage ?? null, guests } : null
}

export function watchParts(node: string, promises: Promises): readonly Part[] {
  const isCopied = promises.guests.some(({ copies }) => copies.includes(node))
  return [healthPart(node, promises), ...(isCopied ? [rescuePart] : [])]
}

function healthPart(node: string, promises: Promises): Part {
  const timer = 'quorate-health.timer'
  const acts: readonly Act[] = [
    { unit: timer, do: 'enable' },
    { unit: timer, do: 'restart' },
  ]
  const files = [
    file('/etc/quorate/health.py', health.text),
    file('/etc/quorate/promises.json', `${JSON.stringify({ node, ...promises }, null, 2)}\n`),
    unit('quorate-health.service', healthService, []),
    unit(timer, healthTimer, acts),
  ]
  // Prometheus would believe the last that it wrote for ever.
  const forget = { run: ['sh', '-c', 'rm -f "${QUORATE_ROOT-}/var/lib/prometheus/node-exporter/quorate-health.prom"'] }
  return part('proxmox.health', files, [...unitGone(timer), forget])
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

/** corosync only waits for it: a node joins its cluster even where this fails. */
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

const rescuePart = part(
  'proxmox.rescue',
  [
    file('/etc/quorate/rescue.sh', rescue.text),
    unit('quorate-hold.service', holdService, []),
    unit('multi-user.target.d/quorate-hold.conf', '[Unit]\nWants=quorate-hold.service\n', []),
    unit('quorate-rescue.service', rescueService, []),
  ],
  [{ run: ['systemctl', 'daemon-reload'] }],
)

function part(id: string, files: readonly File[], leaving: readonly Act[]): Part {
  const needs = { packages: {}, directories: [] }
  return { id, layer: 1, reach: 'host', files, onRemove: { ...quiet, acts: leaving }, needs, check: [], probe: [] }
}

function unit(name: string, text: string, acts: readonly Act[]): File {
  return {
    ...file(`/etc/systemd/system/${name}`, `# Written by quorate: edit the lab, not this file.\n${text}`),
    onChange: { ...quiet, acts: [{ run: ['systemctl', 'daemon-reload'] }, ...acts] },
  }
}

function file(path: string, text: string): File {
  const from = [servicePlace('proxmox')]
  return { path, mode: '0644', owner: 'root:root', store: 'disk', text: [text], from, onChange: quiet }
}
