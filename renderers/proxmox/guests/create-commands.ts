/**
 * Plans how each guest is created from its file. The options for pct and qm follow pve-container 6.1.10 (API2/LXC.pm)
 * and qemu-server 9.2.6 (API2/Qemu.pm, QemuServer/Cloudinit.pm).
 */
import type { Lab, GuestCreationPlan, PerHost } from '../../renderer.ts'
import { firstDiskKind, bootDiskSlot } from '../../shared/guests/disks.ts'
import { completeIdMap } from '../../shared/guests/id-map.ts'
import { formatGuestLines, listUsedSlots } from '../../shared/guests/keys.ts'
import { isInsideFolder } from '../../shared/guests/nested-mounts.ts'
import { resolveHaDefinition } from '../ha/ha-guests.ts'
import { haFailoverPolicy } from '../ha/failover.ts'
import { pveStorageType } from '../storage.ts'
import type { GuestClonePlan } from '../../shared/model/guest-source-plan.ts'
import type { GuestLine, GuestLines } from '../../shared/guests/kind.ts'
import { optionKind } from '../../shared/guests/options.ts'
import { formatNewEfiDisk, featuresKind, startupKind } from '../../shared/guests/settings.ts'
import { proxmoxService } from '../definition.ts'
import { unlessEmpty, omitUndefined } from '../../shared/collections.ts'
import { listSetProperties, type PveProperties } from '../config-format.ts'
import { listGuestNodePaths } from './passthrough.ts'
import {
  listGuestsWithCreateOptions,
  resolveGuestHardwareSpec,
  describeGuestSource,
  getsCloudInitDrive,
  resolveContainerTemplate,
  resolveGuestSource,
  planVendorData,
  type GuestWithCreateOptions,
  type GuestHardwareSpec,
  type GuestSource,
} from './guest-spec.ts'
import { buildManagedPveGuestConfigs, type ManagedPveGuestConfig } from './guest-settings.ts'
import { describeNicOrder, listNicNeeds, containerNicOptions, vmNicOptions } from './nics.ts'

export interface NewGuest {
  readonly host: GuestWithCreateOptions
  readonly spec: GuestHardwareSpec
  /** Whether the storage of the first disk can reclaim the space that a VM frees. */
  readonly isThin: boolean
  /** The volume of the VM's vendor file. */
  readonly vendorVolume: string | null
}

export function planGuestCreation(lab: Lab): PerHost<GuestCreationPlan> {
  const service = proxmoxService(lab)
  const haResources = resolveHaDefinition(lab)?.resources ?? {}
  const configs = service === null ? [] : buildManagedPveGuestConfigs(lab, service)
  const configByGuest = new Map(configs.map((config) => [config.made, config]))
  const guests = listGuestsWithCreateOptions(lab)
  const hasMounts = guests.some(({ guest }) => guest.create.bindMounts !== undefined)
  const haGuests = hasMounts ? (haFailoverPolicy(lab)?.guests ?? []) : []
  const plans: Record<string, GuestCreationPlan> = {}
  for (const host of guests) {
    const plan = planGuest(lab, host, configByGuest.get(host.name), Object.hasOwn(haResources, host.name))
    const ha = haGuests.find(({ guest }) => guest === host.name)
    const nodePaths = listGuestNodePaths(host, ha)
    plans[host.name] = nodePaths.length === 0 ? plan : { ...plan, nodePaths }
  }
  return plans
}

/** `config` includes the guest's replication jobs, which must exist before HA manages the guest. */
function planGuest(
  lab: Lab,
  host: GuestWithCreateOptions,
  config: ManagedPveGuestConfig | undefined,
  isHaResource: boolean,
): GuestCreationPlan {
  const { type, vmid, node, os, create } = host.guest
  const spec = resolveGuestHardwareSpec(lab, host)
  const source = resolveGuestSource(lab, host)
  const vendorData = planVendorData(lab, host)
  const guest = { host, spec, isThin: mayBeThin(lab, spec.storage), vendorVolume: vendorData?.volume ?? null }
  const creation = planCreation(guest, source)
  const isVm = type === 'vm'
  const growsImage = source.kind === 'image' && create.diskGiB === undefined
  const defaultDisk = growsImage ? [...formatGuestLines({ ...create, diskGiB: spec.diskGiB }, [firstDiskKind])] : []
  const settings = [...defaultDisk.map((line) => line.join(': ')), ...(config?.lines ?? [])]
  const isSelfContained = vendorData === null && (creation.template !== null || creation.image !== undefined)
  const size =
    source.kind === 'clone'
      ? `on ${spec.storage}`
      : `${spec.diskGiB} GiB on ${spec.storage}, ${spec.memoryMiB} MiB of memory`
  const extras = vendorData === null ? [] : ['cloud-init data']
  if (config?.survives !== undefined) extras.push('replication')
  const nics = spec.nics.length > 1 && source.kind !== 'existing' ? `; ${describeNicOrder(spec.nics)}` : ''
  const dhcpNetworks = Object.values(host.addresses).flatMap(({ network, byDhcp }) => (byDhcp === true ? network : []))
  const { bootDisk, firmware, privileged, secureBoot, storage } = create
  const fixed = omitUndefined({ bootDisk, firmware, privileged, secureBoot, storage })
  return {
    node,
    tool: isVm ? 'qm' : 'pct',
    vmid,
    ...creation,
    storage: spec.storage,
    ...(create.restart === false && { keepsRunning: true }),
    ...(os === 'other' && { unmanaged: true }),
    ...(vendorData !== null && { vendorData }),
    ...(getsCloudInitDrive(host, source) === false && { lacksCloudInit: true }),
    ...(!isSelfContained && { substitute: planSubstitute(lab, guest) }),
    ...(source.kind !== 'existing' && settings.length > 0 && { settings }),
    ...(Object.keys(fixed).length > 0 && { fixed }),
    ...(create.idmap !== undefined && { idMap: completeIdMap(create.idmap) }),
    ...(lab.management.user !== 'root' && { keyUser: lab.management.user }),
    // The guest is added to the HA resources only once it exists. HA would otherwise look for a guest that is on no
    // node (pve-ha-manager 5.2.0, Manager.pm).
    ...(isHaResource && { namedIn: ['/etc/pve/ha/resources.cfg'] }),
    needs: [...listNicNeeds(lab, node, spec.nics), `proxmox@${node}`],
    ...(dhcpNetworks.length > 0 && { dhcpNetworks }),
    title: `${isVm ? 'VM' : 'container'} ${vmid} on ${node}: ${size}, ${describeGuestSource(source)}${extras.length === 0 ? '' : `, with ${extras.join(' and ')}`}${nics}`,
  }
}

/** On a storage that the lab does not define, a needless "discard" does no harm. */
function mayBeThin(lab: Lab, id: string): boolean {
  const storage = proxmoxService(lab)?.storage?.[id]
  return storage === undefined || !/^(?:lvm|iscsi.*)$/.test(pveStorageType(storage))
}

function planCreation(
  guest: NewGuest,
  source: GuestSource,
): Pick<GuestCreationPlan, 'template' | 'commands' | 'image' | 'download' | 'installer' | 'clone' | 'existing'> {
  if (source.kind === 'existing') return { template: null, commands: [], existing: true }
  if (source.kind === 'clone') return { template: null, commands: [], clone: planClone(guest, source.vmid) }
  if (source.kind === 'template')
    return { template: { name: source.name, storage: source.storage }, commands: [containerCommand(guest)] }
  const { kind, volume, download } = source
  const { diskGiB } = guest.spec
  const base = { template: null, commands: vmCommands(guest, source) }
  if (kind === 'iso') return { ...base, installer: download?.url ?? volume, ...(download && { download }) }
  return download ? { ...base, download: { ...download, diskGiB } } : { ...base, image: { volume, diskGiB } }
}

function planSubstitute(lab: Lab, guest: NewGuest): NonNullable<GuestCreationPlan['substitute']> {
  const image = { kind: 'image', volume: 'local:import/substitute.qcow2' } as const
  const source = guest.host.guest.type === 'vm' ? image : resolveContainerTemplate(lab, guest.host)
  const { template, commands } = planCreation({ ...guest, vendorVolume: null }, source)
  return { template, commands }
}

function containerCommand(guest: NewGuest): readonly string[] {
  const { host, spec } = guest
  const { vmid, os, create } = host.guest
  const { features = ['nesting'], mounts = {}, bindMounts = {} } = create
  // Bind mounts are added afterwards. One that contains a disk needs a lower number, which stays free.
  const folders = Object.keys(mounts)
  const outer = Object.keys(bindMounts).filter((bound) => folders.some((folder) => isInsideFolder(folder, bound)))
  const order = [...folders, ...outer].toSorted()
  const disks = Object.entries(mounts).map(([folder, { storage = spec.storage, diskGiB, backup = true }]) => {
    return [`mp${order.indexOf(folder)}`, `${storage}:${diskGiB},mp=${folder}${backup ? ',backup=1' : ''}`] as const
  })
  const options = {
    hostname: host.name,
    rootfs: `${spec.storage}:${spec.diskGiB}`,
    ...Object.fromEntries(disks),
    ...containerNicOptions(spec.nics),
    swap: create.swapMiB,
    features: unlessEmpty(formatGuestLines({ ...create, features }, [featuresKind]).get('features')),
    unprivileged: 1,
    'ssh-public-keys': os === 'other' ? null : '{keys}',
    ...commonOptions(guest),
    ...hardwareCreateOptions(guest),
  }
  return ['pct', 'create', String(vmid), '{template}', ...toArguments(options)]
}

type VmSource = Extract<GuestSource, { kind: 'image' | 'iso' }>

/** An imported disk has the size of the image, so a second command grows it. */
function vmCommands(guest: NewGuest, source: VmSource): readonly string[][] {
  const { vmid, create } = guest.host.guest
  const command = ['qm', 'create', String(vmid), ...toArguments(vmCreateOptions(guest, source))]
  const resize = ['qm', 'disk', 'resize', String(vmid), bootDiskSlot(create), `${guest.spec.diskGiB}G`]
  return source.kind === 'image' ? [command, resize] : [command]
}

/** What "qm create" gives a VM, with quorate's defaults. Null for a clone, and for a VM that quorate does not create. */
export function listVmCreationOptions(lab: Lab, host: GuestWithCreateOptions): GuestLines | null {
  const source = resolveGuestSource(lab, host)
  if (source.kind !== 'image' && source.kind !== 'iso') return null
  const guest = { host, spec: resolveGuestHardwareSpec(lab, host), isThin: false, vendorVolume: null }
  return new Map(listSetProperties(vmCreateOptions(guest, source)))
}

function vmCreateOptions(guest: NewGuest, source: VmSource): PveProperties {
  const { kind, volume } = source
  const { host, spec } = guest
  const { os, create } = host.guest
  const { storage, diskGiB } = spec
  const disk = bootDiskSlot(create)
  const isImage = kind === 'image'
  const [cdrom = 'ide2'] = listFreeSlots(host, ['ide2', 'ide0', 'sata5', 'sata4'])
  const [drive = 'scsi30'] = listCloudInitSlots(host).filter((slot) => isImage || slot !== cdrom)
  const hasDrive = getsCloudInitDrive(host, source) === true
  const discard = guest.isThin ? ',discard=on' : ''
  return {
    name: host.name,
    ostype: 'l26',
    cpu: 'x86-64-v2-AES',
    agent: os === 'other' ? null : 1,
    scsihw: 'virtio-scsi-single',
    [disk]: isImage ? `${storage}:0${discard},import-from=${volume}` : `${storage}:${diskGiB}${discard}`,
    // The firmware skips the disk while it is empty, and boots the installed system afterwards.
    boot: isImage ? `order=${disk}` : `order=${disk};${cdrom}`,
    ...(!isImage && { [cdrom]: `${volume},media=cdrom` }),
    ...(hasDrive && { [drive]: `${storage}:cloudinit` }),
    serial0: isImage ? 'socket' : null,
    vga: isImage && os !== 'other' ? 'serial0' : null,
    ...vmNicOptions(spec.nics),
    ...(hasDrive && cloudInitOptions(guest)),
    ...commonOptions(guest),
    ...hardwareCreateOptions(guest),
  }
}

/** A clone keeps its template's value wherever the guest's file has none, such as for memory and cores. */
function planClone(guest: NewGuest, source: number): GuestClonePlan {
  const { host, spec } = guest
  const { type, os, create } = host.guest
  const isManaged = os !== 'other'
  // quorate reads a managed VM's host keys from the serial console or the agent.
  const vmOptions = { ...(isManaged ? { agent: 1, serial0: 'socket' } : {}), ...cloudInitOptions(guest) }
  const ofType = type === 'vm' ? { ...vmNicOptions(spec.nics), ...vmOptions } : containerNicOptions(spec.nics)
  const options = { ...ofType, onboot: create.boot !== false, ...hardwareCreateOptions(guest) }
  const isStatic = Object.values(host.addresses).some(({ byDhcp }) => byDhcp !== true)
  const needsDrive = type === 'vm' && (isManaged || isStatic || guest.vendorVolume !== null)
  return {
    source,
    options: Object.fromEntries(listSetProperties(options)),
    ...(type === 'lxc' && { privileged: create.privileged === true }),
    ...(type === 'vm' && (create.diskGiB ?? create.diskOptions) !== undefined && { bootDisk: bootDiskSlot(create) }),
    // The template's machine type is not known, so SCSI comes first.
    ...(needsDrive ? { cloudInitSlots: listFreeSlots(host, ['scsi30', 'scsi29', 'ide2']) } : {}),
  }
}

function cloudInitOptions({ host, vendorVolume }: NewGuest): PveProperties {
  const isManaged = host.guest.os !== 'other'
  return {
    // For root, Proxmox VE also turns off "disable_root", with which cloud images refuse root's keys.
    ciuser: isManaged ? 'root' : null,
    // cloud-init prints the host keys only after the upgrade, which can take longer than quorate waits.
    ciupgrade: 0,
    sshkeys: isManaged ? '{keys}' : null,
    cicustom: vendorVolume === null ? null : `vendor=${vendorVolume}`,
  }
}

/** q35 attaches IDE drives to a SATA controller, and with UEFI cloud kernels miss them at the first boot. */
function listCloudInitSlots(host: GuestWithCreateOptions): readonly string[] {
  const { machine = '', firmware } = host.guest.create
  const hasIde = !machine.includes('q35') && firmware !== 'uefi'
  return listFreeSlots(host, [...(hasIde ? ['ide2', 'ide0'] : []), 'scsi30', 'scsi29', 'scsi28'])
}

function listFreeSlots({ guest: { create } }: GuestWithCreateOptions, slots: readonly string[]): readonly string[] {
  const used = [bootDiskSlot(create), ...listUsedSlots(create).map(([slot]) => slot)]
  return slots.filter((slot) => !used.includes(slot))
}

/**
 * The hardware and `create.options`, also for `set` after cloning. They override quorate's defaults, so spread them last.
 * None of them replaces a disk of a clone.
 */
function hardwareCreateOptions({ host, spec }: NewGuest): PveProperties {
  const { type, create } = host.guest
  const { cpu, machine, firmware, privileged, clone } = create
  const needsEfiDisk = firmware === 'uefi' && clone === undefined
  return {
    ...omitUndefined({ cpu, machine }),
    ...(needsEfiDisk && { bios: 'ovmf', efidisk0: formatNewEfiDisk(create, spec.storage) }),
    ...(type === 'lxc' && privileged === true && clone === undefined && { unprivileged: '0' }),
    ...Object.fromEntries([...formatGuestLines(create, [optionKind])].filter(isSafeArgument)),
  }
}

/**
 * The other options are left to `GuestCreationPlan.settings`. Their values could be taken for an option or a placeholder,
 * or are encoded. The boot order needs all disks, and a protected container cannot get mount points.
 */
function isSafeArgument([key, value]: GuestLine): boolean {
  return !['boot', 'description', 'protection'].includes(key) && /^[\w/][^{]*$/.test(value)
}

function commonOptions({ host, spec }: NewGuest): PveProperties {
  const { type, create } = host.guest
  return {
    memory: spec.memoryMiB,
    // Without a number, a container uses all cores of the node.
    cores: create.cores ?? (type === 'vm' ? 1 : null),
    onboot: create.boot !== false,
    startup: formatGuestLines(create, [startupKind]).get('startup'),
    tags: unlessEmpty(host.tags.join(';')),
  }
}

function toArguments(options: PveProperties): readonly string[] {
  return listSetProperties(options).flatMap(([name, value]) => [`--${name}`, value])
}
