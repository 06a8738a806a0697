/** The sections that only a guest's page has: HA, backups, disks and devices. */
import { joinWithAnd } from '../../../renderers/shared/words.ts'
import type { FailoverGuest, Guest, GuestCreateOptions, Host } from '../../../renderers/renderer.ts'
import {
  findBackupSchedule,
  type KeptBackupCounts,
  type GuestBackupSchedule,
} from '../../../renderers/shared/model/backups.ts'
import { defaultDiskGiB } from '../../../renderers/shared/model/guest-create-options.ts'
import { deviceKinds, listGuestItems } from '../../../renderers/shared/guests/keys.ts'
import { listExcludedLabData } from '../../../renderers/shared/guests/backup-contents.ts'
import { bootDiskSlot } from '../../../renderers/shared/guests/disks.ts'
import type { GuestFailover } from '../analysis/guest-failover.ts'
import { formatMebibytes } from '../definition/resolve/mebibytes.ts'
import { enabledRenderers } from '../definition/service-settings.ts'
import { pageLink, pageLinks } from './links.ts'
import { html, type HtmlValue, type Markup } from './markup.ts'
import type { SiteData } from './site-data.ts'
import { htmlDefinitionList, htmlTable } from './table.ts'

/** Returns a function that gives a guest's sections, and null for a node. The whole lab is searched only once. */
export function createGuestSectionLookup(site: SiteData): (host: Host) => Markup | null {
  const { lab, rendering, renderers, failures } = site
  const running = enabledRenderers(lab, renderers)
  const failoverGuests = running.flatMap((renderer) => renderer.failover?.(lab)?.guests ?? [])
  const haGuests = new Map(failoverGuests.map((each) => [each.guest, each]))
  const nodeFailures = failures.filter(({ kind }) => kind === 'node')
  const restarts = new Map(nodeFailures.flatMap((failure) => failure.restarts).map((each) => [each.guest, each]))
  return (host) => {
    const { name, guest } = host
    if (guest === null) return null
    const schedule = findBackupSchedule(lab, host)
    const { create } = guest
    return html`<h2>High availability</h2>
      ${haSection(name, guest, haGuests.get(name), restarts.get(name))}
      <h2>Backups</h2>
      ${schedule === null ? html`<p>None. The lab has no backup job for ${name}.</p>` : backupSection(schedule, create)}
      ${
        create === undefined
          ? html`<h2>Disks and devices</h2>
              <p>The lab does not describe them, because the guest's file has no <code>create</code>.</p>`
          : [diskSection(create, rendering.guests?.[name]?.storage, schedule !== null), deviceSection(create)]
      }`
  }
}

/** `restart` is what the failure analysis predicts if the guest's node fails. */
function haSection(guestName: string, guest: Guest, ha?: FailoverGuest, restart?: GuestFailover): Markup {
  if (ha === undefined)
    return html`<p>
      None. The lab does not restart ${guestName} on another node if ${pageLink('host', guest.node)} fails.
    </p>`
  const others = (nodes: readonly string[]) => nodes.filter((node) => node !== guest.node)
  const candidates = others(ha.ranks.flat()).filter((node) => ha.disks?.includes(node) ?? true)
  return htmlDefinitionList([
    [`If ${guest.node} fails`, describeRestart(guestName, restart)],
    ['Failover nodes', candidates.length === 0 ? 'none' : pageLinks('host', candidates)],
    ['Replication', describeReplication(ha, others(ha.disks ?? []))],
    ['Data loss', ha.lossMinutes === undefined ? null : `at most ${ha.lossMinutes} min`],
    ['Kept apart from', ha.apartFrom === undefined ? null : pageLinks('host', ha.apartFrom)],
  ])
}

function describeRestart(name: string, restart: GuestFailover | undefined): Markup {
  if (restart === undefined)
    return html`<span class="bad">${name} stays down, because no node is left that can start it</span>`
  const { runs, to, fix } = restart
  if (runs === 'yes' && to !== null) return html`HA restarts ${name} on ${pageLink('host', to)}`
  return html`<span class="${runs === 'no' ? 'bad' : 'doubtful'}">${fix?.message ?? null}</span>`
}

/** `nodesWithDisks` leaves out the guest's own node. */
function describeReplication({ lossMinutes, disks }: FailoverGuest, nodesWithDisks: readonly string[]): HtmlValue {
  if (lossMinutes !== undefined) return html`to ${pageLinks('host', nodesWithDisks)}`
  if (disks === null) return 'none in the lab'
  return nodesWithDisks.length === 0 ? 'none' : 'not needed, because the disks are on shared storage'
}

function backupSection({ interval, at, storage, keep }: GuestBackupSchedule, create?: GuestCreateOptions): Markup {
  const excluded = listExcludedLabData(create).map(({ label }) => label)
  const unknown = create === undefined ? 'unknown, because the lab does not describe its disks and mounts' : null
  return htmlDefinitionList([
    ['Schedule', interval === 'daily' ? `daily at ${at}` : `weekly, on Sunday at ${at}`],
    ['Storage', storage],
    ['Retention', keep === null ? 'as set in the existing backup job' : describeRetention(keep)],
    ['In no backup', excluded.length === 0 ? unknown : joinWithAnd(excluded)],
  ])
}

/** For example "7 daily and 4 weekly". */
function describeRetention({ all, days, weeks, months, years }: KeptBackupCounts): string {
  if (all === true) return 'the nodes prune nothing'
  const counts = Object.entries({ daily: days, weekly: weeks, monthly: months, yearly: years })
  return joinWithAnd(counts.flatMap(([kind, count]) => (count === undefined ? [] : [`${count} ${kind}`])))
}

/** `plannedStorage` is where a deployment creates the first disk. It says nothing about an existing guest. */
function diskSection(create: GuestCreateOptions, plannedStorage: string | undefined, hasBackups: boolean): Markup {
  const isExisting = create.existing === true
  const firstStorage = create.storage ?? (isExisting ? undefined : plannedStorage)
  const firstGiB = create.diskGiB ?? (isExisting || create.clone !== undefined ? undefined : defaultDiskGiB)
  const excluded = listExcludedLabData(create).map(({ place }) => place)
  const row = (name: HtmlValue, place: string, diskGiB: number | undefined, storage = firstStorage) => [
    name,
    diskGiB === undefined ? 'not in the lab' : formatMebibytes(diskGiB * 1024),
    storage ?? 'not in the lab',
    hasBackups && !excluded.includes(place) ? 'yes' : 'no',
  ]
  const rows = [row('first disk', bootDiskSlot(create), firstGiB)]
  for (const [name, { diskGiB, storage }] of Object.entries({ ...create.disks, ...create.mounts }))
    rows.push(row(html`<code>${name}</code>`, name, diskGiB, storage))
  return html`<h2>Disks</h2>
    ${htmlTable({ label: 'Disks' }, ['Disk', 'Size', 'Storage', 'Backed up'], rows)}`
}

function deviceSection(create: GuestCreateOptions): Markup {
  const rows = listGuestItems(create, deviceKinds).flatMap(({ summary }) => {
    if (summary === undefined) return []
    const [title, source, ...details] = summary
    return [[title, html`<code>${source}</code>`, details.filter((detail) => typeof detail === 'string').join(', ')]]
  })
  return html`<h2>Devices</h2>
    ${rows.length === 0 ? html`<p>The lab passes no device or folder of the node through.</p>` : htmlTable({ label: 'Devices' }, ['Device', 'On the node', 'Details'], rows)}`
}
