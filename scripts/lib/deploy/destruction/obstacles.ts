/** Finds the reasons why a guest must not be destroyed. They are checked with the plan, and again before the guest goes. */
import { unique } from '../../../../renderers/shared/collections.ts'
import {
  findOtherOwner,
  findVolumeOwner,
  listConfiguredVolumes,
  type ParsedGuestConfig,
} from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { isPveTrue } from '../../../../renderers/shared/formats/parse-property-string.ts'
import { isSharedStorageSection } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { formatTruncatedList } from '../../../../renderers/shared/words.ts'
import type { GuestDestructionPlan } from '../../bundle/guests/destruction-plans.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { refused, type FailureError } from '../../failure.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { listDisks } from '../../proxmox/restore-command.ts'
import { findStorageProblem } from '../../proxmox/storage-problem.ts'
import { findServerAddress, readGuestStorageUses, type ConfiguredGuest } from '../../proxmox/storage-users.ts'
import { isStorageOnRootFileSystem, type PveNodeStorage, type StorageConfig } from '../../proxmox/storages.ts'

/** A guest with "destroy", on the node that has it now. */
export interface DoomedGuest extends GuestDestructionPlan {
  readonly name: string
  readonly config: ParsedGuestConfig
}

interface Obstacle {
  readonly what: string
  readonly next: string
}

/** `storages` are those that the guest's node has by the time of the backup. Throws a FailureError with all reasons. */
export async function refuseUndestroyable(
  run: DeploymentRun,
  facts: LabFacts,
  guest: DoomedGuest,
  storages: readonly PveNodeStorage[],
): Promise<void> {
  const cluster = await readGuestStorageUses(run.commands, guest.node)
  const configured = cluster.guests.find(({ vmid }) => vmid === guest.vmid)?.names ?? []
  const names = unique([guest.name, ...guest.addresses, ...configured])

  const obstacles = [
    ...findProtection(guest),
    ...findSharedVolumes(guest, cluster.guests),
    ...findServedStorages(guest, names, cluster.storages),
    ...(await findVotes(run, facts, guest, names)),
    ...(await findOwnConnection(run, facts, guest, names)),
    ...(await findDataWithoutBackup(run, guest)),
    ...(await findUnusableStorage(run, guest, storages, cluster.storages)),
  ]
  if (obstacles.length > 0) throw cannotDestroyError(guest.name, obstacles)
}

export function cannotDestroyError(name: string, obstacles: readonly Obstacle[]): FailureError {
  return refused('guest-not-destroyable', name, {
    what: `${name} cannot be destroyed, because ${obstacles.map(({ what }) => what).join(', and ')}`,
    next: `${obstacles.map(({ next }) => next).join('; ')}; to keep ${name}, remove "destroy" from guests/${name}.yaml`,
  })
}

function findProtection({ tool, vmid, node, config }: DoomedGuest): readonly Obstacle[] {
  if (!isPveTrue(config.values.get('protection') ?? '0')) return []
  const next = `first deploy it with  options: { protection: false }  under "create" or, if the lab does not set that, run "${tool} set ${vmid} --protection 0" on ${node}`
  return [{ what: 'it is protected in Proxmox VE', next }]
}

function findSharedVolumes({ vmid, config }: DoomedGuest, guests: readonly ConfiguredGuest[]): readonly Obstacle[] {
  const obstacles: Obstacle[] = []
  // The volume of a linked clone has that of its template in front.
  const isBase = new RegExp(`:(?:${vmid}/)?base(?:vol)?-${vmid}-`)
  for (const other of guests.filter((each) => each.vmid !== vmid)) {
    const used = other.uses.find(({ source }) => findVolumeOwner({ source }) === vmid || isBase.test(source))
    if (used === undefined) continue
    const next = `move that data to a volume of guest ${other.vmid} alone, or remove it from that guest's configuration`
    obstacles.push({ what: `guest ${other.vmid} needs its volume ${used.source}`, next })
  }

  for (const volume of listConfiguredVolumes(config.current)) {
    const owner = findOtherOwner(volume, vmid)
    if (owner !== undefined)
      obstacles.push({ what: `it shares ${volume.source} with guest ${owner}`, next: `remove ${volume.key} from it` })
  }
  return obstacles
}

/** A server may be named by its address, its host name, or a full name that starts with it. */
function isAmong(names: readonly string[], server: string): boolean {
  const label = /^[\d.]+$/.test(server) ? server : server.split('.')[0]
  return names.some((name) => name === server || name === label)
}

function findServedStorages(guest: DoomedGuest, names: readonly string[], storages: StorageConfig): Obstacle[] {
  const served = [...storages.values()].filter((storage) => isAmong(names, findServerAddress(storage)))
  return served.map(({ id }) => ({
    what: `it serves the storage "${id}"`,
    next: `remove the storage "${id}" in an earlier deployment, or give it another server than ${guest.name}`,
  }))
}

/** The deployed groups count, because the guest is no longer in those of the lab. */
async function findVotes(
  { commands }: DeploymentRun,
  facts: LabFacts,
  { name, node }: DoomedGuest,
  names: readonly string[],
): Promise<readonly Obstacle[]> {
  const groups = [...facts.values()].flatMap(({ manifest }) => manifest?.groups ?? [])
  const voting = groups.filter(({ kind, members }) => kind === 'quorum' && members.some(({ host }) => host === name))
  const ids = unique(voting.map(({ id }) => id))

  const corosync = (await readPmxcfsFiles(commands, node, ['corosync.conf'])).get('corosync.conf') ?? ''
  const servers = [...corosync.matchAll(/\b(?:host|ring\d_addr):\s*(\S+)/g)].map(([, server = '']) => server)
  if (servers.some((server) => isAmong(names, server.toLowerCase()))) ids.push('the cluster')

  return ids.map((id) => ({ what: `it votes in ${id}`, next: `take it out of ${id} in an earlier deployment` }))
}

/** Prints the deployer's address as the node sees it, and the route to it. sudo does not pass that address on. */
const routeScript =
  'peer=${SSH_CONNECTION-}; peer=${peer%% *}; echo "$peer"; if [ -n "$peer" ]; then ip route get "$peer"; else ip route show default; fi'

async function findOwnConnection(
  { commands, target, deployerHosts = [] }: DeploymentRun,
  facts: LabFacts,
  { name }: DoomedGuest,
  names: readonly string[],
): Promise<readonly Obstacle[]> {
  const nodes = [...facts.keys()].filter((host) => target.hosts[host]?.kind === 'node')
  const routes = await mapConcurrently(nodes, (node) => commands.query(node, ['sh', '-c', routeScript]))
  const hops = routes.flatMap(({ stdout }) => [...stdout.matchAll(/(?:^|\bvia (?:inet6 )?)(\S+)/g)].map(([, ip]) => ip))

  if (!deployerHosts.includes(name) && !hops.some((ip = '') => names.includes(ip))) return []
  const next = `deploy from a machine that reaches the nodes without ${name}`
  return [{ what: 'this run is running on it, or is connected through it', next }]
}

async function findDataWithoutBackup({ session }: DeploymentRun, guest: DoomedGuest): Promise<readonly Obstacle[]> {
  const { backupStorage, node, tool, config } = guest
  if (backupStorage === undefined) return []

  const missing = [
    ...listVolumesWithoutBackup(guest).map(({ key, source }) => `${key} (${source})`),
    ...[...config.snapshots.keys()].map((snapshot) => `the snapshot "${snapshot}"`),
    ...(config.values.has('vmstate') ? ['the memory of the hibernated VM'] : []),
  ]
  if (tool === 'pct') {
    const path = '/etc/vzdump.conf'
    const { texts } = await inspectFilesOnHost(node, session, [], [path])
    if (/^exclude-path\s*:\s*\S/m.test(texts[path] ?? '')) missing.push(`the files that ${path} on ${node} excludes`)
  }

  if (missing.length === 0) return []
  const next = `include that in the backups or delete it, or write  finalBackup: false  to destroy ${guest.name} without any backup`
  return [{ what: `its final backup would lack ${formatTruncatedList(missing, 6)}`, next }]
}

/** The guest's own volumes that are excluded from backups, unused, or only part of a pending change. */
function listVolumesWithoutBackup(guest: DoomedGuest): readonly { readonly key: string; readonly source: string }[] {
  const included = listDisks(guest.config.current).filter(({ isInBackup }) => isInBackup)
  return listOwnVolumes(guest).filter(({ source }) => !included.some((disk) => disk.source === source))
}

/** The volumes that Proxmox VE deletes with the guest, except its cloud-init drive, which it can generate again. */
export function listOwnVolumes({ vmid, config }: Pick<DoomedGuest, 'vmid' | 'config'>) {
  const pending = config.pendingKeys.map((key) => ({ key, value: config.values.get(key) ?? '', line: '' }))
  const own = listConfiguredVolumes([...config.current, ...pending]).filter(
    (volume) => findVolumeOwner(volume) === vmid && volume.properties.get('media') !== 'cdrom',
  )
  return own.filter(({ source }, index) => own.findIndex((each) => each.source === source) === index)
}

async function findUnusableStorage(
  { commands }: DeploymentRun,
  { name, node, backupStorage: storage }: DoomedGuest,
  storages: readonly PveNodeStorage[],
  sections: StorageConfig,
): Promise<readonly Obstacle[]> {
  if (storage === undefined) return []

  const problem = findStorageProblem(storages, `the final backup of ${name}`, { node, storage, content: 'backup' })
  if (problem !== null) return [{ what: problem.what, next: problem.fix }]

  // The backup would disappear below the share as soon as that is mounted.
  const section = sections.get(storage)
  if (section === undefined || !isSharedStorageSection(section)) return []
  if (!(await isStorageOnRootFileSystem(commands, node, section))) return []
  const next = `mount it at ${section.value('path')}, and write  mountpoint: true  for it in services/proxmox.yaml`
  return [{ what: `the shared storage "${storage}" for its final backup is not mounted on ${node}`, next }]
}
