/**
 * A guest's pool, permissions, backup jobs, HA resource and replication. They go with the guest, and no backup has them.
 * quorate does not use --purge, because that would delete a job that has no other guest, and leave the replicas.
 */
import { filterValues, omitUndefined, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import {
  parsePveSections,
  splitPveListValue,
  splitPveSectionConfig,
  type PveSection,
} from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { pveSectionConfigFormat } from '../../bundle/entries/pve-formats.ts'
import { failed, reasonOf } from '../../failure.ts'
import type { GuestReferences } from '../../hosts/client/destructions.ts'
import { replaceJobsFile } from '../../hosts/client/proxmox-config.ts'
import { runOrFail } from '../../hosts/command-runner.ts'
import type { HostCommands, Hosts } from '../../hosts/hosts.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import { waitUntilClear } from '../../hosts/wait-until-clear.ts'
import { mapGuestPools, parseBackupJobs } from '../cluster/config/backup-coverage.ts'
import { parseUserCfgRecords, readPveConfigFiles } from '../cluster/config/config-files.ts'
import type { LocatedGuest } from '../guest-kinds.ts'
import { formatHaResourceId } from '../ha-states.ts'

type ClusterAccess = Pick<Hosts, 'session'> & HostCommands
type Properties = Readonly<Record<string, string>>

/** Proxmox VE runs a job that is marked for removal within a minute. */
const replicaRemovalSeconds = 300

export async function readGuestReferences(hosts: ClusterAccess, guest: LocatedGuest): Promise<GuestReferences> {
  const config = await readPveConfigFiles(hosts.session, guest.node)
  const vmid = String(guest.vmid)
  const resource = parsePveSections(config['ha/resources.cfg']).find(({ id }) => id === vmid)
  const rules = parsePveSections(config['ha/rules.cfg']).filter(({ list }) =>
    list('resources').includes(formatHaResourceId(guest)),
  )
  const replication = (await readReplicationJobs(hosts, guest)).filter(({ get }) => get('remove_job') === undefined)

  return omitUndefined({
    pool: mapGuestPools(config).get(vmid),
    permissions: unlessEmpty(listPermissions(config['user.cfg'], vmid)),
    backupJobs: unlessEmpty(listBackupJobs(config['jobs.cfg'], vmid)),
    ha: resource && toProperties(resource),
    haRules: unlessEmpty(rules.map(({ id }) => id)),
    replication: unlessEmpty(replication) && Object.fromEntries(replication.map((job) => [job.id, toProperties(job)])),
  })
}

function listPermissions(userCfg: string, vmid: string): NonNullable<GuestReferences['permissions']> {
  const permissions = []
  for (const [propagate, paths = '', subjects = '', roles = ''] of parseUserCfgRecords(userCfg, 'acl')) {
    if (!splitPveListValue(paths).includes(`/vms/${vmid}`)) continue
    for (const subject of splitPveListValue(subjects))
      for (const role of splitPveListValue(roles)) permissions.push({ subject, role, propagate: propagate === '1' })
  }
  return permissions
}

/** A job cannot be without guests, so one that has no other guest keeps the VMID, and is disabled. */
function listBackupJobs(jobsCfg: string, vmid: string): NonNullable<GuestReferences['backupJobs']> {
  return parseBackupJobs(jobsCfg).flatMap(({ id, list, value }) => {
    if (!list('vmid').includes(vmid)) return []
    if (list('vmid').some((other) => other !== vmid)) return [{ id }]
    return value('enabled') === '0' ? [] : [{ id, disables: true as const }]
  })
}

function toProperties({ properties, value }: PveSection): Properties {
  const keys = properties.map((line) => line.split(' ', 1)[0]!)
  return Object.fromEntries(keys.map((key) => [key, value(key) || '1']))
}

async function readReplicationJobs({ commands }: HostCommands, { node, vmid }: LocatedGuest): Promise<PveSection[]> {
  const text = (await readPmxcfsFiles(commands, node, ['replication.cfg'])).get('replication.cfg') ?? ''
  return parsePveSections(text).filter(({ id }) => id.startsWith(`${vmid}-`))
}

/** An earlier attempt may have changed or removed what it had found. */
export function mergeReferences(earlier: GuestReferences | undefined, current: GuestReferences): GuestReferences {
  const jobs = new Map([...(current.backupJobs ?? []), ...(earlier?.backupJobs ?? [])].map((job) => [job.id, job]))
  return omitUndefined({
    ...current,
    backupJobs: unlessEmpty([...jobs.values()]),
    ha: earlier?.ha ?? current.ha,
    haRules: earlier?.haRules ?? current.haRules,
    replication: earlier?.replication ?? current.replication,
  })
}

/** Removes what would stop Proxmox VE from destroying the guest, or would fail without it. That includes its replicas. */
export async function removeGuestReferences(
  hosts: ClusterAccess,
  guest: LocatedGuest,
  references: GuestReferences,
): Promise<void> {
  await removeReplicas(hosts, guest)

  if ((await readGuestReferences(hosts, guest)).ha !== undefined)
    await runOrFail(hosts.commands, guest.node, ['ha-manager', 'remove', formatHaResourceId(guest)])

  await editBackupJobs(hosts, guest, references, 'remove')
}

/** The replica of a disabled job stays, because it may be the only copy of some data. */
async function removeReplicas(hosts: ClusterAccess, guest: LocatedGuest): Promise<void> {
  const { commands } = hosts
  const { node } = guest
  const jobs = await readReplicationJobs(hosts, guest)
  if (jobs.length === 0) return

  for (const { id, get, isSet } of jobs) {
    const remove = ['pvesh', 'delete', `/cluster/replication/${id}`, '--keep', isSet('disable') ? '1' : '0']
    if (get('remove_job') === undefined) await runOrFail(commands, node, remove)
    // This only saves time. It fails if the scheduler was quicker.
    await commands.run(node, ['pvesr', 'run', '--id', id])
  }

  const findJobs = async () => (await readReplicationJobs(hosts, guest)).map(({ id }) => id).join(', ') || null
  const left = await waitUntilClear(hosts, 'the removal of the replicas', replicaRemovalSeconds, findJobs, [node])
  if (left === null) return
  throw failed('command-failed', node, {
    what: `Proxmox VE has not removed the replicas of guest ${guest.vmid} (${left})`,
    now: 'the guest and its disks are unchanged',
    next: `see "pvesr status" on ${node}, fix the error, and deploy again`,
  })
}

async function editBackupJobs(
  { session }: ClusterAccess,
  { node, vmid }: LocatedGuest,
  { backupJobs = [] }: GuestReferences,
  edit: 'add' | 'remove',
): Promise<void> {
  if (backupJobs.length === 0) return

  const editJob = ({ id, type, text, list }: PveSection): string => {
    const job = type === 'vzdump' ? backupJobs.find((each) => each.id === id) : undefined
    const others = list('vmid').filter((each) => each !== String(vmid))
    const isListed = others.length < list('vmid').length
    const set = (key: string, value: string) => pveSectionConfigFormat.withFields(text, new Map([[key, value]]))

    if (job === undefined || list('vmid').length === 0) return text
    if (edit === 'remove' && isListed) return others.length === 0 ? set('enabled', '0') : set('vmid', others.join(','))
    if (edit === 'add' && !isListed) return set('vmid', [...others, vmid].join(','))
    return edit === 'add' && job.disables === true ? set('enabled', '1') : text
  }

  const { 'jobs.cfg': before } = await readPveConfigFiles(session, node)
  let after = ''
  for (const { raw, section } of splitPveSectionConfig(before))
    after += section === null ? raw : editJob(section) + raw.slice(section.text.length)
  if (after !== before) await replaceJobsFile(session, node, before, after)
}

/**
 * Adds the references that the guest lacks. An HA resource is added as "ignored", so that the caller decides when the guest
 * starts. Returns a warning for each one that could not be added, for example because its user no longer exists.
 */
export async function restoreGuestReferences(
  hosts: ClusterAccess,
  guest: LocatedGuest,
  references: GuestReferences,
): Promise<readonly string[]> {
  const { node, vmid } = guest
  const current = await readGuestReferences(hosts, guest)
  const commands = [
    ...planAccess(guest, references, current),
    ...planReplication(guest, references, await readReplicationJobs(hosts, guest)),
    ...planHaResource(guest, references, current),
  ]

  const warnings: string[] = []
  for (const command of commands)
    await runOrFail(hosts.commands, node, command).catch((error: unknown) => {
      warnings.push(`guest ${vmid} lacks a setting that it had before its destruction: ${reasonOf(error)}`)
    })
  await editBackupJobs(hosts, guest, references, 'add')

  const lostRules = (references.haRules ?? []).filter((id) => current.haRules?.includes(id) !== true)
  if (lostRules.length > 0)
    warnings.push(
      `guest ${vmid} was in the HA rules ${lostRules.join(', ')}; add it to them again in the web interface`,
    )
  return warnings
}

type Command = readonly string[]

function planAccess({ vmid }: LocatedGuest, wanted: GuestReferences, current: GuestReferences): readonly Command[] {
  const commands: Command[] = []
  if (wanted.pool !== undefined && current.pool === undefined)
    commands.push(['pvesh', 'set', '/pools', '--poolid', wanted.pool, '--vms', String(vmid)])

  for (const { subject, role, propagate } of wanted.permissions ?? []) {
    if (current.permissions?.some((each) => each.subject === subject && each.role === role) === true) continue
    const kind = subject.startsWith('@') ? '--groups' : subject.includes('!') ? '--tokens' : '--users'
    const grant = [kind, subject.replace(/^@/, ''), '--roles', role, '--propagate', propagate ? '1' : '0']
    commands.push(['pvesh', 'set', '/access/acl', '--path', `/vms/${vmid}`, ...grant])
  }
  return commands
}

function planReplication(guest: LocatedGuest, wanted: GuestReferences, jobs: readonly PveSection[]): Command[] {
  const commands: Command[] = []
  for (const [id, { source, target = '', ...options }] of Object.entries(wanted.replication ?? {})) {
    const job = jobs.find((each) => each.id === id)
    // If the guest is on the job's target now, the job runs the other way.
    const to = target === guest.node ? (source ?? target) : target

    if (job === undefined)
      commands.push([
        'pvesh',
        'create',
        '/cluster/replication',
        ...toOptions({ id, type: 'local', target: to, ...options }),
      ])
    else if (job.get('remove_job') !== undefined)
      commands.push(['pvesh', 'set', `/cluster/replication/${id}`, '--delete', 'remove_job'])
  }
  return commands
}

function planHaResource(guest: LocatedGuest, { ha }: GuestReferences, current: GuestReferences): readonly Command[] {
  if (ha === undefined || current.ha !== undefined) return []
  const properties = isStartedByHa({ ha }) ? { ...ha, state: 'ignored' } : ha
  return [['ha-manager', 'add', formatHaResourceId(guest), ...toOptions(properties)]]
}

export function isStartedByHa({ ha }: GuestReferences = {}): boolean {
  return ha !== undefined && ['started', 'enabled'].includes(ha['state'] ?? 'started')
}

/** Comments are left out, because the files have them in an encoded form. */
function toOptions(properties: Properties): readonly string[] {
  const options = filterValues(properties, (_, key) => key !== 'comment')
  return Object.entries(options).flatMap(([key, value]) => [`--${key}`, value])
}
