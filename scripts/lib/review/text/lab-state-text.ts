/** Formats the hosts' deployed state and their drift for a terminal. */
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { CephStatus } from '../../proxmox/ceph/read-cluster.ts'
import type { HostDriftStatus } from '../../procedures/status/host-drift.ts'
import type { LabDriftStatus } from '../../procedures/status/drift.ts'
import { listGuestsOfSilentNodes } from '../../procedures/status/unanswered-hosts.ts'
import type { OtherGuestStatus } from '../../proxmox/guests/other-guest-status.ts'
import type { GuestGroupStatus } from '../../hosts/groups/endpoint-probe.ts'
import { adviseOnUnitDrift, describeUnitDrift } from '../../hosts/state/boot-units.ts'
import { joinWithAnd, pluralize } from '../../../../renderers/shared/words.ts'
import { isPullablePath } from '../../hosts/state/setting-drift.ts'
import type { GuestOverview } from '../../procedures/status/guest-overview.ts'
import type { BackupState } from '../../procedures/status/rebuild-readiness.ts'
import { abbreviateFingerprint } from '../../proxmox/backup-keys.ts'
import { describePausedPruning, type PausedJob } from '../../proxmox/cluster/config/backup-coverage.ts'
import { formatCommandsToDeploy, type OpenWork } from '../../hosts/open-work/list.ts'
import { isAboutOpenWork } from '../../hosts/state/host-problems.ts'
import { unique, sumBy, filterValues } from '../../../../renderers/shared/collections.ts'
import { formatApplications } from './applications-text.ts'
import { formatFaults } from './faults-text.ts'
import { formatUtcMinute } from './maintenance-text.ts'
import { formatPendingChanges } from './stopped-guests-text.ts'
import { describeHeldBackups } from '../../proxmox/backups.ts'
import { formatGibibytes } from '../../format-bytes.ts'
import type { FinalBackup } from '../../procedures/status/final-backups.ts'

export const driftKindLabels = { edited: 'edited', mode: 'mode or owner changed', missing: 'removed' } as const

/** Lists the hosts that have drift, have an unfinished step or are unreachable, then the faults and a summary line. */
export function formatDriftReport(status: LabDriftStatus): string {
  const { hosts, disks = [], missingGuests = [], replacedGuests = [], pausedPruning = [], stoppedGuests = {} } = status
  const checked = Object.values(filterValues(hosts, (_, host) => !Object.hasOwn(stoppedGuests, host)))
  const unknownGuests = listGuestsOfSilentNodes(status)
  const unreachable = checked.filter(({ reachable }) => !reachable).length + unknownGuests.length
  const stopped = Object.keys(stoppedGuests).length
  const summary = [driftSummary(checked, status)]
  if (status.faults !== undefined) summary.push(pluralize(status.faults.length, 'fault'))
  if (unreachable > 0) summary.push(`${pluralize(unreachable, 'host')} unreachable`)
  if (stopped > 0) summary.push(`${pluralize(stopped, 'guest')} stopped`)
  return [
    ...Object.keys(hosts).flatMap((host) => formatHostDrift(status, host)),
    ...unknownGuests.map(([name, guest]) => `${name}  ${formatOtherGuestStatus(guest)}`),
    ...formatPendingChanges(stoppedGuests),
    ...listLeftOutApplications(status).map(({ what }) => sanitizeForDisplay(what)),
    ...pausedPruning.map(formatPausedJob),
    ...[...disks, ...(status.unapplied ?? []), ...replacedGuests].map(({ what, next }) =>
      sanitizeForDisplay(`${what}; ${next}`),
    ),
    // A restore also brings back the guest's pool, jobs and HA, and nothing can be deployed before that.
    ...(missingGuests.length > 0 ? missingGuests.map(describeMissingGuest) : adviseOnSettings(status)),
    ...formatFaults(status.faults),
    summary.join(', '),
    ...adviseOnStuckRollbacks(hosts),
    '',
  ].join('\n')
}

export function listLeftOutApplications({ openWork = [] }: LabDriftStatus) {
  return openWork.flatMap(({ kind, hosts, what }) => (kind === 'application' ? { host: hosts[0]!, what } : []))
}

function formatHostDrift(status: LabDriftStatus, host: string): string[] {
  const { hosts, settings = [], stoppedGuests = {} } = status
  const state = hosts[host]!
  if (Object.hasOwn(stoppedGuests, host)) return [`${host}  not checked: ${sanitizeForDisplay(state.why ?? '')}`]
  if (!state.reachable) return [`${host}  unknown: ${sanitizeForDisplay(state.why ?? '')}`]
  const lines = state.behind === undefined ? [] : [`${host}  ${formatBehind(status, host)}`]
  for (const { path, kind } of state.drift) {
    lines.push(`${host}  ${path}  ${driftKindLabels[kind]}`)
    for (const each of settings)
      if (each.host === host && each.path === path) lines.push(`  ${sanitizeForDisplay(each.what)}`)
  }
  for (const each of state.units ?? [])
    lines.push(sanitizeForDisplay(`${host}  ${each.unit}  ${describeUnitDrift(each)}; ${adviseOnUnitDrift(each)}`))
  return [...lines, ...state.pending.map(sanitizeForDisplay)]
}

function describeMissingGuest(name: string): string {
  return `${name}  no longer exists; run "quorate restore ${name}", or delete guests/${name}.yaml`
}

function formatPausedJob(job: PausedJob): string {
  return sanitizeForDisplay(
    `! ${describePausedPruning(job)}; once that storage is online, run "quorate deploy --apply"`,
  )
}

function adviseOnStuckRollbacks(hosts: LabDriftStatus['hosts']): readonly string[] {
  const stuck = Object.keys(hosts).filter((host) => hosts[host]?.stuckRollback !== undefined)
  if (stuck.length === 0) return []
  return [`a rollback is stuck on ${stuck.join(', ')}; "quorate deploy --apply" ends it, or says what to repair first`]
}

function adviseOnSettings({ settings = [], disks = [] }: LabDriftStatus): readonly string[] {
  if (settings.length === 0) return []
  const needsDecision = (path: string) => disks.some((disk) => disk.needsDecision && disk.path === path)
  const undoable = settings.filter(({ path, isPermanent }) => isPermanent !== true && !needsDecision(path))
  const files = unique(undoable.map(({ host, path }) => `--override ${host}:${path}`))
  const isPullable = settings.some(({ path }) => isPullablePath(path))
  const lines = [`to keep these settings, ${isPullable ? 'run: quorate pull' : 'write them in the lab'}`]
  if (disks.length > 0)
    lines.push('a disk that is no longer attached then leaves the lab, and its data is not backed up')
  if (files.length > 0) lines.push(`to undo them, run: quorate deploy --apply ${files.join(' ')}`)
  if (settings.some(({ isPermanent }) => isPermanent)) lines.push('a disk that has grown cannot shrink again')
  if (settings.some(({ path }) => path.endsWith('/user.cfg')))
    lines.push('that leaves the users and permissions that were added by hand, which "quorate pull" lists')
  return lines
}

function formatBehind({ hosts, openWork = [] }: LabDriftStatus, host: string): string {
  const { commit, behind = '' } = hosts[host]!
  const commitText = commit === null ? 'has never been deployed to' : `is at ${commit.slice(0, 7)}`
  return `is behind: it ${commitText}, but should be at ${behind.slice(0, 7)}. Run ${formatCommandsToDeploy(openWork, host)} to update it`
}

function driftSummary(states: readonly HostDriftStatus[], status: LabDriftStatus): string {
  const { disks = [], unapplied = [] } = status
  const missingGuests = (status.missingGuests?.length ?? 0) + (status.replacedGuests?.length ?? 0)
  const files = sumBy(states, ({ drift }) => drift.length)
  const reachable = states.filter((state) => state.reachable).length
  const behind = states.filter((state) => state.behind !== undefined).length
  const units = states.flatMap((state) => state.units ?? []).length
  const unitNote = `${pluralize(units, 'unit')} would not start at boot`
  if (files === 0 && missingGuests > 0) return `${pluralize(missingGuests, 'guest')} missing`
  if (files === 0 && disks.length > 0) return `${pluralize(disks.length, 'disk needs', 'disks need')} attention`
  if (files === 0 && unapplied.length > 0)
    return `${pluralize(unapplied.length, 'change is', 'changes are')} not applied`
  const leftOut = listLeftOutApplications(status).length
  if (files === 0 && leftOut > 0) return `${pluralize(leftOut, 'application is', 'applications are')} left out`
  if (files === 0 && units > 0) return unitNote
  if (files === 0 && behind > 0) return `${pluralize(behind, 'host is', 'hosts are')} behind`
  if (states.length > 0 && reachable === 0) return 'nothing was checked'
  if (files === 0) return `no drift on ${pluralize(reachable, 'host')}`
  return `${pluralize(files, 'file differs', 'files differ')} from what was deployed${units > 0 ? `, ${unitNote}` : ''}`
}

/**
 * Shows one line per host with its commit, deployment time, drift, pending changes and lease holder. `now` is in
 * milliseconds since 1970.
 */
export function formatLabStatus(status: LabDriftStatus, now: number): string {
  const { hosts, otherGuests = {}, groups = {}, ceph, rebuild, guests = [], disks = [], missingGuests = [] } = status
  const width = Math.max(0, ...Object.keys({ ...hosts, ...otherGuests }).map((host) => host.length))
  const lines: string[] = []
  const add = (host: string, text: string) => lines.push(`${host.padEnd(width)}  ${text}`)
  for (const [host, state] of Object.entries(hosts)) {
    add(host, formatHostStatus(status, host, now))
    for (const subject of state.nextBoot ?? [])
      add('', `! has not booted with the change to ${sanitizeForDisplay(subject)} yet`)
    for (const text of formatTroubles(state)) if (!isAboutOpenWork(text)) add('', `! ${sanitizeForDisplay(text)}`)
    for (const text of state.pending.filter(isLongNote)) add('', sanitizeForDisplay(text))
  }
  for (const [host, state] of Object.entries(otherGuests)) {
    const isListed = guests.some(({ name, isInLab }) => isInLab && name === host)
    if (!isListed) add(host, `${formatOtherGuestStatus(state)} · no login (os: other)`)
  }
  return [
    ...lines,
    ...formatFaults(status.faults),
    ...formatPendingChanges(status.stoppedGuests),
    ...(status.openWork ?? []).flatMap((work) => formatMaintenance(work, status, now) ?? formatOpenWork(work)),
    ...formatGuests(guests, otherGuests, now),
    ...formatApplications(status.applications),
    ...formatFinalBackups(status.finalBackups ?? []),
    ...missingGuests.map((name) => `! ${describeMissingGuest(name)}`),
    ...[...(status.replacedGuests ?? []), ...disks, ...(status.unapplied ?? [])].map(({ what, next }) =>
      sanitizeForDisplay(`! ${what}; ${next}`),
    ),
    ...guests
      .filter(({ areBackupsHeld }) => areBackupsHeld)
      .map((guest) => `! ${describeHeldBackups(guest, pruningRisk)}`),
    ...Object.entries(groups).flatMap(formatGroupStatus),
    ...(ceph === undefined ? [] : formatCephStatus(ceph)),
    ...(status.pausedPruning ?? []).map(formatPausedJob),
    ...(rebuild === undefined ? [] : formatRebuildReadiness(rebuild, guests)),
    ...adviseOnStuckRollbacks(hosts),
    '',
  ].join('\n')
}

const pruningRisk = 'its backups could prune those of the earlier guest'

/** Such a note gets a line of its own. */
const isLongNote = (text: string): boolean => text.length > 120

function formatHostStatus(status: LabDriftStatus, host: string, now: number): string {
  const { maintenance, stoppedGuests = {}, disks = [] } = status
  const state = status.hosts[host]!
  const { reachable, why, commit, deployedAt, drift, units = [], otherRelease, lease, ha } = state
  if (!reachable && maintenance?.hosts.includes(host) === true) return 'down for maintenance'
  if (!reachable) return `${Object.hasOwn(stoppedGuests, host) ? '' : 'unknown: '}${sanitizeForDisplay(why ?? '')}`
  if (state.behind !== undefined && state.stuckRollback === undefined) return formatBehind(status, host)
  const facts: string[] = []
  if (deployedAt === null) facts.push('nothing deployed yet')
  else facts.push(`${commit?.slice(0, 7) ?? 'no commit'}, ${formatAge(now - Date.parse(deployedAt))} ago`)
  const otherDisks = disks.filter((disk) => disk.host === host && !drift.some(({ path }) => path === disk.path))
  const unapplied = status.unapplied?.filter((each) => each.host === host || each.guest === host) ?? []
  const drifted = drift.length + units.length + otherDisks.length + unapplied.length
  facts.push(drifted === 0 ? 'no drift' : `${drifted} drifted`)
  const faults = status.faults?.filter(({ hosts }) => hosts.includes(host)) ?? []
  if (faults.length > 0) facts.push(pluralize(faults.length, 'fault'))
  if (otherRelease) facts.push(`runs Debian ${otherRelease.runs}, but the lab specifies ${otherRelease.lab}`)
  facts.push(...state.pending.filter((text) => !isLongNote(text)))
  if (lease !== null) facts.push(`locked by ${lease.owner} (${lease.run}), ${lease.leftSeconds} s left`)
  if (['armed', 'disarming', 'disarmed'].includes(ha ?? '')) facts.push(`HA ${ha}`)
  if (state.healthCheck?.state === 'none' && deployedAt !== null) facts.push('no health check')
  return sanitizeForDisplay(facts.join(' · '))
}

/** Adds their age to the findings that the host has stored. */
export function formatTroubles({ troubles = [], healthCheck }: HostDriftStatus): readonly string[] {
  const age = formatAge((healthCheck?.ageSeconds ?? 0) * 1000)
  return troubles.map((text) => (healthCheck?.findings.includes(text) === true ? `${text} (checked ${age} ago)` : text))
}

function formatOpenWork({ what, down, ignoredByHa, command }: OpenWork): readonly string[] {
  const facts = [what, ...formatList('may be down', down), ...formatList('ignored by HA', ignoredByHa)]
  return [`! ${facts.join(' · ')}`, `  to finish it, run "${command}"`].map(sanitizeForDisplay)
}

function formatList(label: string, items: readonly (string | number)[]): readonly string[] {
  return items.length === 0 ? [] : [`${label}: ${items.join(', ')}`]
}

/** Returns null for any other kind of work. */
function formatMaintenance(work: OpenWork, { maintenance, guests = [] }: LabDriftStatus, now: number): string[] | null {
  if (work.kind !== 'maintenance' || maintenance === undefined) return null
  const { node, state, since, alertsHeldUntil, hosts } = maintenance
  const start = `"quorate maintenance start ${node} --apply"`
  const end = `"${work.command}"`
  const facts = [
    `${node} for ${formatAge(now - Date.parse(since))}`,
    ...formatList('down with it', hosts.slice(1)),
    ...formatList('ignored by HA', work.ignoredByHa),
    `alerts ${now < Date.parse(alertsHeldUntil) ? 'are' : 'were'} held back until ${formatUtcMinute(alertsHeldUntil)}`,
  ]
  const running = guests.filter((guest) => guest.node === node && guest.state === 'running').map(({ vmid }) => vmid)
  const advice = {
    starting: `! not yet safe to power off; ${start} finishes the start, and ${end} undoes it`,
    active:
      running.length === 0
        ? `safe to power off; ${end} brings it back`
        : `! not safe to power off until you have shut down or migrated these guests: ${running.join(', ')}\n  ${end} ends the maintenance`,
    ending: `! not safe to power off; run ${end} to finish the end`,
  }
  return [`maintenance: ${facts.join(' · ')}`, `  ${advice[state]}`]
}

function formatGuests(guests: readonly GuestOverview[], otherGuests: object, now: number): readonly string[] {
  const width = Math.max(0, ...guests.map(({ name }) => name.length))
  const lines = guests.map((guest) => {
    const { name, vmid, node, state, pending, isInLab } = guest
    const facts = [state === 'template' ? `template on ${node}` : formatOtherGuestStatus({ ...guest, state })]
    if (guest.hasHaError === true) facts.push('HA error')
    if (isInLab && Object.hasOwn(otherGuests, name)) facts.push('no login (os: other)')
    facts.push(formatLastBackup(guest, now), ...formatList('pending', pending))
    if (!isInLab) facts.push('not in the lab')
    return sanitizeForDisplay(`  ${vmid} ${name.padEnd(width)}  ${facts.join(' · ')}`)
  })
  return lines.length === 0 ? [] : ['guests:', ...lines]
}

export function formatFinalBackups(backups: readonly FinalBackup[]): readonly string[] {
  const lines: string[] = []
  for (const { guest, vmid, volume, isNeededForRevert, isDamaged, sizeBytes, release } of backups) {
    const size = sizeBytes === null ? 'its storage cannot be listed' : formatGibibytes(sizeBytes)
    const need = isNeededForRevert ? 'a revert restores it' : 'no revert needs it'
    const use = isDamaged === true ? 'empty or damaged, so no revert can restore it' : need
    lines.push(`  ${vmid} ${guest}  ${volume} · ${size} · ${use}`)

    if (release !== undefined) lines.push(`    to delete it, run on ${release.node}: ${release.command}`)
    if (release?.isOnBackupServer === true)
      lines.push('    if the role is DatastoreBackup, unprotect and delete it on the backup server instead')
  }
  return lines.length === 0 ? [] : ['final backups of destroyed guests:', ...lines.map(sanitizeForDisplay)]
}

function formatLastBackup(guest: GuestOverview, now: number): string {
  const { lastBackup, isLastBackupDamaged, backupState, excludedData } = guest
  if (lastBackup === null) return backupState === 'unknown' ? 'backups unknown' : 'no backup found'
  const facts = [`backed up ${formatAge(now - Date.parse(lastBackup))} ago`]
  if (excludedData !== undefined) facts.push(`without ${joinWithAnd(excludedData)}`)
  if (isLastBackupDamaged === true) facts.push('verification failed')
  if (backupState === 'unknown') facts.push('other backups unknown')
  return facts.join(', ')
}

function formatRebuildReadiness(
  readiness: NonNullable<LabDriftStatus['rebuild']>,
  guests: readonly GuestOverview[],
): readonly string[] {
  const line = (items: readonly string[], problem: string, help: string) =>
    items.length === 0 ? [] : [sanitizeForDisplay(`  ! ${problem}: ${items.join(', ')}; ${help}`)]
  const { missingKeys = [], withUnknownBackups = [], notInLab = [], unreadable } = readiness
  const installHelp = `write  encrypted: true  for it, and check its secret as "Use an existing key" in quorate's docs/guides/storage-and-backups.md shows`
  const keyHelp = ({ storage }: (typeof missingKeys)[number]) =>
    readiness.keysOnlyOnNodes.includes(storage)
      ? `first add the current key of ${storage} to the lab`
      : `see "Restore with an old key" in quorate's docs/guides/storage-and-backups.md`
  const describeKey = ({ fingerprint, storage }: (typeof missingKeys)[number]) =>
    `the key ${abbreviateFingerprint(fingerprint)} on ${storage}, which the lab does not install there`
  const lacksKey = (name: string) => missingKeys.some((key) => key.guests.includes(name))
  const isOff = (name: string) => guests.some((each) => each.isInLab && each.name === name && each.isBackupOff === true)
  const lacking = readiness.withoutRecentBackup.filter((name) => !lacksKey(name))
  const withoutBackup = lacking.filter((name) => !isOff(name))
  const optedOut = lacking.filter(isOff)
  const jobHelp =
    'wait for the next backup, or check the job in the web interface; if there is no job, set "backups" in services/proxmox.yaml'
  const problems = [
    ...line(withoutBackup, 'no recent backup', jobHelp),
    ...missingKeys.flatMap((key) => line(key.guests, `the newest backup needs ${describeKey(key)}`, keyHelp(key))),
    ...line(readiness.backedUpOnlyInLab, 'backups only inside the lab', 'keep a copy elsewhere'),
    ...line(readiness.keysOnlyOnNodes, 'backup key not enabled in the lab or not in the repository', installHelp),
  ]
  const leaving = guests.filter(({ isInLab, leavingJob }) => !isInLab && leavingJob !== undefined)
  const others = notInLab.filter(
    ({ vmid, backupState }) => backupState === 'unknown' || !leaving.some((each) => each.vmid === vmid),
  )
  const selectOthers = (...states: readonly BackupState[]) =>
    others.filter(({ backupState }) => states.includes(backupState)).map(({ vmid, name }) => `${vmid} ${name}`.trim())
  const othersHelp = 'back them up to a storage outside the lab, with a job in the web interface'
  const unknownHelp = 'deploy or enable each storage below, or bring it and its node online'
  const gaps = guests.flatMap(formatExcludedData)
  const findVerdict = () => {
    if (problems.length > 0) return 'data could be lost with the nodes'
    if (withUnknownBackups.length > 0) return 'unknown, because not all backups can be listed'
    const who = notInLab.length > 0 ? "only the lab's own guests are known to have" : 'every guest has'
    const exception = optedOut.length > 0 ? `, except for those with "backup: false" (${optedOut.join(', ')})` : ''
    return `${who} a recent backup outside the lab${exception}${gaps.length > 0 ? ', but some data has none' : ''}`
  }
  return [
    `rebuild: ${findVerdict()}`,
    ...problems,
    ...gaps,
    ...leaving.flatMap(formatLeavingGuest),
    ...line(selectOthers('none', 'not-recent'), 'not in the lab, and no recent backup', othersHelp),
    ...line(selectOthers('only-in-lab'), 'not in the lab, and backups only inside it', othersHelp),
    ...line([...withUnknownBackups, ...selectOthers('unknown')], 'backups unknown', unknownHelp),
    ...unreadable.map((why) => sanitizeForDisplay(`  ! not listed: ${why}`)),
    ...missingKeys
      .filter((key) => key.guests.length === 0)
      .map((key) => sanitizeForDisplay(`  older backups need ${describeKey(key)}`)),
  ]
}

function formatLeavingGuest({ name, vmid, backupState, leavingJob }: GuestOverview): readonly string[] {
  if (backupState === 'recent' || backupState === 'unknown') return []
  const lack = backupState === 'only-in-lab' ? 'only inside the lab' : 'but it has no recent backup'
  return [sanitizeForDisplay(`  ! the job ${leavingJob} backs up ${vmid} ${name} until it is destroyed, ${lack}`)]
}

/** A guest without any backup is listed as such. */
function formatExcludedData({ name, vmid, isInLab, lastBackup, excludedData }: GuestOverview): readonly string[] {
  if (lastBackup === null || excludedData === undefined) return []
  const guest = isInLab ? name : `${vmid} ${name}`.trim()
  return [
    sanitizeForDisplay(
      `  ! no backup of ${guest} has ${joinWithAnd(excludedData)}; keep a copy of that data elsewhere`,
    ),
  ]
}

export function formatOtherGuestStatus({ node, state, runState, why }: OtherGuestStatus): string {
  if (why !== undefined) return `unknown, because ${node} does not report it (${sanitizeForDisplay(why)})`
  if (state === 'unknown') return `unknown, because ${node} does not report it`
  return state === 'missing' ? `does not exist on ${node}` : `${sanitizeForDisplay(runState ?? state)} on ${node}`
}

function formatGroupStatus([id, { minimum, members }]: readonly [string, GuestGroupStatus]): readonly string[] {
  const all = Object.entries(members)
  const faults = all.flatMap(([guest, { fault }]) => (fault === null ? [] : [`${guest} is down: ${fault}`]))
  const up = all.length - faults.length
  return [
    `${id}  ${up} of ${all.length} up, ${up < minimum ? 'below its minimum of' : 'needs'} ${minimum}`,
    ...faults.map((text) => `  ! ${sanitizeForDisplay(text)}`),
  ]
}

function formatCephStatus({ health, why, checks, monitors, osds }: CephStatus): readonly string[] {
  if (health === null) return [`ceph  unknown: ${sanitizeForDisplay(why ?? '')}`]
  const countUp = (daemons: CephStatus['monitors']) => `${daemons.filter(({ up }) => up).length} of ${daemons.length}`
  const listDown = (type: string, daemons: CephStatus['monitors']) =>
    daemons.flatMap(({ id, node, up }) => (up ? [] : [`${type}.${id}${node === null ? '' : ` on ${node}`} is down`]))
  const problems = [
    ...checks.map(({ name, message, muted }) => `${name}: ${message}${muted ? ' (muted)' : ''}`),
    ...listDown('mon', monitors),
    ...listDown('osd', osds),
  ]
  return [
    `ceph  ${sanitizeForDisplay(health)} · ${countUp(monitors)} monitors in quorum · ${countUp(osds)} OSDs up, ${osds.filter((osd) => osd.in).length} in`,
    ...problems.map((text) => `  ! ${sanitizeForDisplay(text)}`),
  ]
}

export function formatAge(ms: number): string {
  const minutes = Math.max(0, Math.round(ms / 60_000))
  if (minutes < 120) return `${minutes} min`
  return minutes < 2880 ? `${Math.round(minutes / 60)} h` : `${Math.round(minutes / 1440)} days`
}
