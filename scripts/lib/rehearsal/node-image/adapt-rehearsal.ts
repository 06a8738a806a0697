/** Adapts a rehearsal so that its Proxmox VE nodes boot from a node image instead of using test doubles. */
import type { HostConfigBundle, LabRendering, FileManifest } from '../../bundle/rendering.ts'
import { failed } from '../../failure.ts'
import {
  ensureHostImages,
  rehearsalImageAptPackages,
  requiredServicePackages,
  buildLxcTemplateArchive,
  type ImageCache,
} from '../machines/image.ts'
import type { RehearsalRequest } from '../request.ts'
import { unique, filterValues, omitUndefined } from '../../../../renderers/shared/collections.ts'
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { parseGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { mountKind, rootDiskKind, storageKind } from '../../../../renderers/shared/guests/disks.ts'
import { deviceKinds, isProxmoxKeyOfKind, parseGuestKey } from '../../../../renderers/shared/guests/keys.ts'
import { isProxmoxNodeBundle, mapHostBundles } from '../../simulator/bundles.ts'
import { inspectNodeImage, rehearsalSharedStoragePath } from './image.ts'

/**
 * A directory storage that all nodes share. It replaces the storages that a rehearsal cannot provide: LVM, NFS, Ceph
 * and missing disks.
 */
const rehearsalStorage = 'rehearsal'

const rehearsalStorageConfig = `dir: ${rehearsalStorage}\n\tpath ${rehearsalSharedStoragePath}\n\tcontent rootdir,vztmpl\n\tshared 1\n`

type Machines = Pick<RehearsalRequest, 'before' | 'after' | 'topology'>

/**
 * Builds any missing images and templates. Throws a FailureError (exit 2) if the lab cannot be rehearsed on this image.
 */
export async function usePveNodeImageInRehearsal(
  path: string,
  machines: Machines,
  cache: ImageCache,
): Promise<Machines & Pick<RehearsalRequest, 'images' | 'realNodes' | 'uncreatedVms'>> {
  const bundles = [machines.before, machines.after].flatMap(({ hosts }) => Object.values(hosts))
  const nodes = bundles.filter(isProxmoxNodeBundle)
  if (nodes.length === 0)
    throw failed('usage', '--node-image', {
      what: 'a node image cannot be used, because the lab has no Proxmox VE node',
      now: 'nothing was built',
      next: 'omit --node-image',
      exit: 2,
    })
  const image = await inspectNodeImage(path, requiredServicePackages(nodes))
  const before = adaptGuestsForRealPveRehearsal(machines.before, image.missing)
  const after = adaptGuestsForRealPveRehearsal(machines.after, image.missing)
  const created = { ...before.guests, ...after.guests }
  const containers = Object.entries(created)
    .filter(([, { tool }]) => !image.missing.includes(tool))
    .map(([name, { node, vmid }]) => ({ name, node, vmid }))
  const isContainer = (host: string) => containers.some(({ name }) => name === host)
  const otherHosts = ({ hosts }: LabRendering) => ({
    hosts: filterValues(hosts, (bundle, host) => !isProxmoxNodeBundle(bundle) && !isContainer(host)),
  })
  const guestPackages = rehearsalImageAptPackages(bundles.filter(({ kind }) => kind === 'guest'))
  const files: Record<string, string> = {}
  for (const { name } of containers) {
    const { debian } = bundles.findLast(({ host }) => host === name) ?? {}
    const template = `${rehearsalSharedStoragePath}/template/cache/${name}.tar.gz`
    files[template] = await buildLxcTemplateArchive(guestPackages, debian, cache)
  }
  const datasets = unique([before, after].flatMap((rendering) => [...zfsDatasetsByStorage(rendering).values()]))
  const guests = machines.topology.guests.filter(({ name }) => !isContainer(name))
  const creatable = Object.keys({ ...machines.before.guests, ...machines.after.guests })
  return {
    before,
    after,
    topology: { ...machines.topology, guests, containers },
    images: {
      ...(await ensureHostImages([otherHosts(before), otherHosts(after)], cache)),
      ...Object.fromEntries(nodes.map(({ host }) => [host, image])),
    },
    realNodes: { image, storage: rehearsalStorageConfig, datasets, files },
    uncreatedVms: creatable.filter((host) => !Object.hasOwn(created, host)),
  }
}

export function zfsDatasetsByStorage({ hosts }: LabRendering): ReadonlyMap<string, string> {
  const files = Object.values(hosts).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  const datasets = new Map<string, string>()
  for (const { entries = {} } of files.filter(({ path }) => path === '/etc/pve/storage.cfg')) {
    for (const entry of Object.values(entries)) {
      const [, id, dataset] = /^zfspool: (\S+)[^]*?^\s+pool (\S+)/m.exec(entry) ?? []
      if (id !== undefined && dataset !== undefined) datasets.set(id, dataset)
    }
  }
  return datasets
}

/**
 * Containers are created from a template that has their packages. VMs are marked as not created by quorate, because
 * they would need a cloud image and KVM. So are containers that need a network outside the lab. `missing` lists the
 * programs that test doubles replace; guests created with those programs are left unchanged.
 */
export function adaptGuestsForRealPveRehearsal(rendering: LabRendering, missing: readonly string[]): LabRendering {
  if (rendering.guests === undefined) return rendering
  const zfs = zfsDatasetsByStorage(rendering)
  const guests: Record<string, GuestCreationPlan> = {}
  const vms = new Map<string, GuestCreationPlan>()
  for (const [host, guest] of Object.entries(rendering.guests)) {
    if (missing.includes(guest.tool)) guests[host] = guest
    else if (guest.tool === 'qm' || needsOutsideNetwork(rendering, guest)) vms.set(host, guest)
    else guests[host] = adaptContainer(host, guest, zfs)
  }
  return mapHostBundles({ ...rendering, guests }, (bundle) => withoutDeviceEntries(withoutVms(bundle, vms)))
}

/** Whether the guest needs a VLAN, a DHCP server, or a bridge on which its node has no address. */
function needsOutsideNetwork({ guestBridges = [] }: LabRendering, { node, commands }: GuestCreationPlan): boolean {
  const nics = commands.flat().filter((arg) => /(?:^|,)bridge=/.test(arg))
  const unmanaged = guestBridges.filter((bridge) => bridge.node === node).map(({ name }) => `bridge=${name}`)
  return nics.some(
    (nic) => /,(?:tag=|ip=dhcp)/.test(nic) || nic.split(',').some((option) => unmanaged.includes(option)),
  )
}

/** A rehearsal node has none of the folders, devices and storages of the real one. */
function isNodeDevice(line: string): boolean {
  const key = parseGuestKey(line.replace(/:.*/, ''))
  const { kind, name } = key.owner ?? key
  return (kind.only === 'lxc' && deviceKinds.includes(kind)) || (kind === storageKind && name.startsWith('/'))
}

function withoutDeviceEntries(bundle: HostConfigBundle): HostConfigBundle {
  const adapt = (file: FileManifest): FileManifest => {
    if (file.entries === undefined || parseGuestConfigPath(file.path)?.type !== 'lxc') return file
    return { ...file, entries: filterValues(file.entries, (_, key) => !isNodeDevice(key)) }
  }
  return { ...bundle, parts: bundle.parts.map((part) => ({ ...part, files: part.files.map(adapt) })) }
}

function adaptContainer(host: string, guest: GuestCreationPlan, zfs: ReadonlyMap<string, string>): GuestCreationPlan {
  const template = { name: `${rehearsalStorage}:vztmpl/${host}.tar.gz`, storage: rehearsalStorage }
  const adaptValue = (value: string, option = '') => {
    const isVolume = [rootDiskKind, mountKind].some((kind) => isProxmoxKeyOfKind(kind, option.slice(2)))
    return isVolume && !zfs.has(value.split(':')[0] ?? '') ? value.replace(/^[^:]+/, rehearsalStorage) : value
  }
  const commands = guest.commands.map((args) => args.map((arg, index) => adaptValue(arg, args[index - 1])))
  const settings = guest.settings?.filter((line) => !isNodeDevice(line))
  const storage = zfs.has(guest.storage ?? '') ? undefined : rehearsalStorage
  return { ...guest, template, commands, ...omitUndefined({ settings, storage }) }
}

function withoutVms(bundle: HostConfigBundle, vms: ReadonlyMap<string, GuestCreationPlan>): HostConfigBundle {
  const { guest: _, ...way } = bundle.way
  if (vms.has(bundle.host)) return { ...bundle, way }
  const vmids = new Set<number | undefined>([...vms.values()].map(({ vmid }) => vmid))
  const isVmConfig = ({ path }: FileManifest) => vmids.has(parseGuestConfigPath(path)?.vmid)
  return { ...bundle, parts: bundle.parts.filter(({ files }) => !files.some(isVmConfig)) }
}
