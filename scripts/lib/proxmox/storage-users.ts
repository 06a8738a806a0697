/** Reads from the guests' configurations on the nodes which storages they use, and which hosts serve those. */
import { runsProxmox } from '../../../renderers/renderer.ts'
import { normalizePath } from '../../../renderers/shared/formats/normalize-path.ts'
import {
  isGuestVolumeKey,
  parseGuestConfig,
  parseGuestVolume,
  findVolumeOwner,
  type GuestConfigSetting,
  type ParsedGuestConfig,
} from '../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePvePropertyString } from '../../../renderers/shared/formats/parse-property-string.ts'
import { findServerAddress, parsePveStorageCfg } from '../../../renderers/shared/formats/parse-storage-cfg.ts'
import { parseGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import { isProxmoxKeyOfKind, parseGuestLines } from '../../../renderers/shared/guests/keys.ts'
import type { GuestLines } from '../../../renderers/shared/guests/kind.ts'
import { normalizeGuestConfig } from '../../../renderers/shared/guests/view.ts'
import { nicKind } from '../../../renderers/shared/guests/nics.ts'
import { containerDeviceKind } from '../../../renderers/shared/guests/devices.ts'
import type { LabRendering, LiveGuest } from '../bundle/rendering.ts'
import { FailureError } from '../failure.ts'
import { queryOrFail } from '../hosts/command-runner.ts'
import { unique, unlessEmpty } from '../../../renderers/shared/collections.ts'
import type { PveQueryRunner } from './pvesh.ts'
import type { StorageConfig } from './storages.ts'
import { findVolumeAtPath } from './volume-paths.ts'

interface StorageUse {
  readonly storage: string
  /** A volume ID such as "tank:vm-200-disk-0", or a path on the storage that is in no volume. */
  readonly source: string
  /** Set if the guest names a path in the volume, instead of its ID. */
  readonly path?: string
  /** False for an unused disk, a pending change and a snapshot, which a running guest does not touch. */
  readonly isAttached: boolean
}

export interface ConfiguredGuest {
  readonly node: string
  readonly vmid: number
  readonly tool: 'pct' | 'qm'
  readonly isTemplate: boolean
  /** Its host name, and then its static addresses. */
  readonly names: readonly string[]
  readonly uses: readonly StorageUse[]
  /** The paths on its node that it uses, and that name no storage. */
  readonly otherPaths: readonly string[]
}

export interface ClusterStorageUses {
  /** A standalone node has only itself. */
  readonly nodes: readonly string[]
  readonly storages: StorageConfig
  readonly guests: readonly ConfiguredGuest[]
}

/** One process reads all files. The guests' descriptions and passwords stay on the node. */
const printConfigsScript = [
  'cd "${QUORATE_ROOT-}/etc/pve" && ls .version >/dev/null || exit',
  'for file in corosync.conf storage.cfg mapping/directory.cfg nodes/*/lxc/*.conf nodes/*/qemu-server/*.conf',
  'do [ ! -f "$file" ] || set -- "$@" "$file"; done',
  `awk 'FNR == 1 { print "\\n==> " FILENAME } !/^(#|cipassword:)/' "$@" /dev/null`,
].join('; ')

/** Covers all guests in the node's cluster, including those outside the lab. */
export async function readGuestStorageUses(commands: PveQueryRunner, node: string): Promise<ClusterStorageUses> {
  return parseGuestStorageUses(await readConfigFiles(commands, node), node)
}

/** `files` are those of `node`, by path below /etc/pve. Pure. */
export function parseGuestStorageUses(files: ReadonlyMap<string, string>, node: string): ClusterStorageUses {
  const storages = parsePveStorageCfg(files.get('storage.cfg') ?? '')
  const guests: ConfiguredGuest[] = []
  for (const [path, text] of files) {
    const location = parseGuestConfigPath(`/etc/pve/${path}`)
    if (location === null) continue
    const config = parseGuestConfig(text)
    const tool = location.type === 'lxc' ? 'pct' : 'qm'
    const { uses, otherPaths } = listUses(config, location.node, storages, files.get('mapping/directory.cfg') ?? '')
    const isTemplate = config.values.get('template') === '1'
    const names = listNames(config)
    guests.push({ node: location.node, vmid: location.vmid, tool, isTemplate, names, uses, otherPaths })
  }
  const members = (files.get('corosync.conf') ?? '').matchAll(/^\s*name:\s*(\S+)/gm)
  return { nodes: unique([node, ...[...members].map(([, name]) => name!)]), storages, guests }
}

export interface GuestView extends Pick<ConfiguredGuest, 'node' | 'vmid' | 'tool' | 'isTemplate'> {
  /** Without pending changes. */
  readonly view: GuestLines
}

/** Covers all guests in the node's cluster, including those outside the lab. */
export async function readGuestViews(commands: PveQueryRunner, node: string): Promise<readonly GuestView[]> {
  const guests: GuestView[] = []
  for (const [path, text] of await readConfigFiles(commands, node)) {
    const location = parseGuestConfigPath(`/etc/pve/${path}`)
    if (location === null) continue

    const view = parseGuestLines(normalizeGuestConfig(text))
    const tool = location.type === 'lxc' ? 'pct' : 'qm'
    guests.push({ node: location.node, vmid: location.vmid, tool, isTemplate: view.get('template') === '1', view })
  }
  return guests
}

/** By path below /etc/pve. */
async function readConfigFiles(commands: PveQueryRunner, node: string): Promise<ReadonlyMap<string, string>> {
  const argv = ['sh', '-c', printConfigsScript]
  const output = await queryOrFail(commands, node, argv, "reading the guests' configuration")
  const parts = output.split('\n==> ').slice(1)
  return new Map(parts.map((part) => [part.split('\n', 1)[0]!, part.replace(/^.*\n?/, '')]))
}

function listUses(
  config: ParsedGuestConfig,
  node: string,
  storages: StorageConfig,
  mappings: string,
): Pick<ConfiguredGuest, 'uses' | 'otherPaths'> {
  const current = new Set(config.current)
  const pending = config.pendingKeys.map((key) => ({ key, value: config.values.get(key) ?? '', line: '' }))
  const uses: StorageUse[] = []
  const otherPaths = new Set<string>()

  for (const setting of [...current, ...pending, ...[...config.snapshots.values()].flat()]) {
    const isAttached = current.has(setting) && !/^(?:unused\d+|vmstate)$/.test(setting.key)
    for (const named of listSources(setting, node, mappings)) {
      const volume = findVolumeAtPath(storages, named)
      const source = volume ?? named
      const storage = parseGuestVolume(source).storage ?? findMountedStorage(storages, source)
      if (storage !== undefined)
        uses.push({ storage, source, isAttached, ...(volume !== undefined && { path: named }) })
      else if (source.startsWith('/')) otherPaths.add(source)
    }
  }
  return { uses, otherPaths: [...otherPaths] }
}

/** Returns the volumes and the paths that a setting refers to. */
function listSources({ key, value }: GuestConfigSetting, node: string, directoryMappings: string): readonly string[] {
  if (isGuestVolumeKey(key) || key === 'vmstate') return [parseGuestVolume(value).source]
  // As in fstab, a space is written in octal.
  if (key === 'lxc.mount.entry') return [value.split(/\s/, 1)[0]!.replaceAll('\\040', ' ')]
  if (isProxmoxKeyOfKind(containerDeviceKind, key)) return [parsePvePropertyString(value, 'path').get('path') ?? '']
  if (key === 'args') return value.match(/(?<=^|[\s='"])\/[^\s,'"]+/g) ?? []
  if (!/^virtiofs\d+$/.test(key)) return []

  const id = parsePvePropertyString(value, 'dirid').get('dirid')
  const mapping = directoryMappings.split(/^(?=\S)/m).find((section) => section.split(/\s/, 1)[0] === id) ?? ''
  const maps = [...mapping.matchAll(/^\s+map (.*)/gm)].map(([, map = '']) => parsePvePropertyString(map))
  return [maps.find((map) => map.get('node') === node)?.get('path') ?? '']
}

/** Returns the network storage that is mounted at or above the path. */
function findMountedStorage(storages: StorageConfig, path: string): string | undefined {
  if (!path.startsWith('/')) return undefined
  const mounted = [...storages.values()].filter(({ type }) => ['nfs', 'cifs', 'cephfs', 'glusterfs'].includes(type))
  return mounted.find(({ id, get }) => `${normalizePath(path)}/`.startsWith(`${get('path') ?? `/mnt/pve/${id}`}/`))?.id
}

function listNames({ current }: ParsedGuestConfig): readonly string[] {
  const names = current.filter(({ key }) => key === 'hostname' || key === 'name').map(({ value }) => value)
  const nics = current.filter(({ key }) => isProxmoxKeyOfKind(nicKind, key))
  const addresses = nics.flatMap(({ value }) => value.match(/(?<=(?:^|,)ip6?=)[^,/]+(?=\/)/g) ?? [])
  return [...names, ...addresses].map((name) => name.toLowerCase())
}

/**
 * Returns the lab with `liveGuests`, after one call to each cluster or standalone node. A guest that is on none of those nodes
 * has the storages that the lab gives it. For the guests in `changing`, whose disks a run may yet add, both count.
 */
export async function addLiveStorageUsers(
  commands: PveQueryRunner,
  lab: LabRendering,
  isAvailable: (node: string) => boolean,
  changing: readonly number[] = [],
): Promise<LabRendering> {
  const clusters: ClusterStorageUses[] = []
  const failures = new Map<string, FailureError>()
  const isCovered = (node: string) => clusters.some(({ nodes }) => nodes.includes(node))
  for (const node of Object.keys(lab.hosts)) {
    if (!runsProxmox(lab.hosts[node]) || !isAvailable(node) || isCovered(node)) continue
    try {
      clusters.push(await readGuestStorageUses(commands, node))
    } catch (error) {
      // Another member of its cluster may answer.
      if (!(error instanceof FailureError) || error.exit === 5) throw error
      failures.set(node, error)
    }
  }
  for (const [node, error] of failures) if (!isCovered(node)) throw error
  return { ...lab, liveGuests: sortByStart(listLiveGuests(lab, clusters, changing)) }
}

function listLiveGuests(lab: LabRendering, clusters: ClusterStorageUses[], changing: readonly number[]): LiveGuest[] {
  const { guestOrder = [], guestVmids = {} } = lab
  const found = clusters.flatMap((cluster) =>
    cluster.guests.flatMap((config) => {
      if (config.isTemplate || !cluster.nodes.includes(config.node)) return []
      const { vmid, node, tool } = config
      const declared = guestOrder.find((each) => each.vmid === vmid && cluster.nodes.includes(each.node))
      // VMIDs are unique only within a cluster.
      const labName = Object.keys(guestVmids).find(
        (host) => guestVmids[host] === vmid && cluster.nodes.includes(lab.hosts[host]?.way.via[0] ?? ''),
      )
      const isAmbiguous = clusters.some((other) => other !== cluster && other.guests.some((each) => each.vmid === vmid))
      const name = declared?.name ?? labName ?? (isAmbiguous ? `${vmid}@${node}` : String(vmid))
      return [{ cluster, config, guest: { name, vmid, tool, addresses: config.names, ...declared, node } }]
    }),
  )
  const absent = guestOrder.filter(({ name }) => !found.some(({ guest }) => guest.name === name))
  const hostsByAddress = new Map([
    ...found.flatMap(({ config, guest }) => config.names.map((name) => [name, guest.name] as const)),
    ...Object.values(lab.hosts).flatMap(({ host, way }) => [host, ...way.addresses].map((ip) => [ip, host] as const)),
    ...guestOrder.flatMap(({ name, addresses }) => addresses.map((ip) => [ip, name] as const)),
  ])
  const findServer = (storages: StorageConfig, storage: string) => {
    const id = findBaseStorage(storages, storage)
    const host = hostsByAddress.get(findServerAddress(storages.get(id)))
    return host ?? guestOrder.find(({ serves }) => serves?.includes(id))?.name ?? lab.storageNodes?.[id]
  }
  const served = clusters.flatMap(({ storages }) =>
    [...storages.keys()].map((id) => ({ id, server: findServer(storages, id) })),
  )
  const live = found.map(({ cluster: { storages, nodes }, config, guest }): LiveGuest => {
    const { uses: declaredUses, serves: declaredServes = [], ...rest } = guest
    const uses = { ...(changing.includes(guest.vmid) && declaredUses) }
    for (const { storage, isAttached } of config.uses) {
      const server = isAttached ? findServer(storages, storage) : undefined
      if (server !== undefined && server !== guest.name) uses[storage] = server
    }
    const liveServes = served.filter(({ server }) => server === guest.name).map(({ id }) => id)
    const serves = unlessEmpty(unique([...declaredServes, ...liveServes]))
    return { ...rest, clusterNodes: nodes, ...(Object.keys(uses).length > 0 && { uses }), ...(serves && { serves }) }
  })
  const positions = new Map(guestOrder.map(({ name }, index) => [name, index]))
  const position = ({ name, vmid }: LiveGuest) => positions.get(name) ?? guestOrder.length + vmid
  return [...live, ...absent].toSorted((a, b) => position(a) - position(b))
}

/** LVM may be on an iSCSI storage, and a directory on a share. */
function findBaseStorage(storages: StorageConfig, id: string): string {
  const { type, get } = storages.get(id) ?? {}
  return (type === 'dir' ? findMountedStorage(storages, get?.('path') ?? '') : get?.('base')?.split(':')[0]) ?? id
}

/** Keeps the order, except that a storage server moves ahead of the guests on its storage. */
function sortByStart(guests: readonly LiveGuest[]): readonly LiveGuest[] {
  const unvisited = new Map(guests.map((guest) => [guest.name, guest]))
  const visit = (name: string): readonly LiveGuest[] => {
    const guest = unvisited.get(name)
    unvisited.delete(name)
    return guest === undefined ? [] : [...Object.values(guest.uses ?? {}).flatMap(visit), guest]
  }
  return guests.flatMap(({ name }) => visit(name))
}

export interface LentVolume {
  readonly volume: string
  readonly storage: string
  /** The VMID of the guest that has it attached. */
  readonly user: number
}

/** Lists the volumes of `owner` that other guests have attached. A linked clone has a volume of its own. */
export function listLentVolumes(guests: readonly ConfiguredGuest[], owner: number): readonly LentVolume[] {
  const lent: LentVolume[] = []
  for (const { vmid: user, uses } of guests)
    for (const { source, storage, isAttached } of uses)
      if (user !== owner && isAttached && findVolumeOwner({ source }) === owner)
        lent.push({ volume: source, storage, user })
  return lent
}

/** For an owner that leaves the lab. */
export function describeLentVolume(user: string, volume: string, owner: string): string {
  return `${user} uses the volume ${volume}, which is deleted if you destroy ${owner}; first detach it from ${user}, and reassign it to ${user}`
}
