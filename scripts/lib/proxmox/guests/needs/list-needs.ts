/** What creating or changing a guest takes from its node. Pure. */
import type { GuestCreationPlan } from '../../../../../renderers/renderer.ts'
import { parseGuestVolume } from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePvePropertyString } from '../../../../../renderers/shared/formats/parse-property-string.ts'
import { cdromKind } from '../../../../../renderers/shared/guests/devices.ts'
import { formatStorageKey } from '../../../../../renderers/shared/guests/disks.ts'
import { isFirstDiskKey, parseGuestKey, parseGuestLines } from '../../../../../renderers/shared/guests/keys.ts'
import type { GuestLines } from '../../../../../renderers/shared/guests/kind.ts'
import { defaultDiskGiB } from '../../../../../renderers/shared/model/guest-create-options.ts'
import { listAttachedDisks, listLabDiskKeys } from '../../../bundle/guests/guest-disks.ts'
import { kindOf } from '../../guest-kinds.ts'
import type { StorageDemand } from '../../storage-problem.ts'
import type { GuestHardwareState } from '../hardware-state.ts'
import { locateDisk } from '../locate-disk.ts'
import { type NicAddress, listNicBridges, listNicAddresses } from './nic-addresses.ts'

export interface GuestNeeds extends Pick<GuestCreationPlan, 'node' | 'vmid' | 'tool'> {
  readonly name: string
  /** Absent if the guest exists. */
  readonly creation?: GuestCreationPlan
  readonly storages: readonly SizedStorageDemand[]
  /** The volume IDs of templates, images and ISOs. */
  readonly files: readonly string[]
  readonly bridges: readonly string[]
  readonly addresses: readonly NicAddress[]
  /** Negative if the guest gets less than it has. */
  readonly memoryBytes: number
}

interface SizedStorageDemand extends StorageDemand {
  /** Only set for disks. */
  readonly bytes?: number
}

/** `template` is the view of the guest that it is cloned from. */
export function listCreationNeeds(name: string, creation: GuestCreationPlan, template?: GuestLines): GuestNeeds {
  const { node, vmid, tool, commands, settings = [] } = creation
  const wanted = parseGuestLines(settings.join('\n'))

  const [args = []] = commands
  const memory = args.includes('--memory') ? args[args.indexOf('--memory') + 1] : template?.get('memory')

  return {
    name,
    node,
    vmid,
    tool,
    creation,
    storages: [...listFirstDisks(creation, wanted, template), ...listFileStorages(creation)],
    files: listCreationFiles(creation),
    bridges: listNicBridges(wanted),
    addresses: listNicAddresses(wanted),
    memoryBytes: parseMemoryBytes(wanted.get('memory') ?? memory),
  }
}

/** The EFI disk, the TPM state and the cloud-init drive go to the storage of the first disk, and are too small to count. */
function listFirstDisks(guest: GuestCreationPlan, wanted: GuestLines, template: GuestLines = new Map()) {
  const { node, tool, storage, clone } = guest
  if (storage === undefined) return []

  const keys = listLabDiskKeys(wanted, tool)
  const hasDefaultSize = clone === undefined && ![...keys.values()].some(isFirstDiskKey)
  const disks = [{ storage, bytes: hasDefaultSize ? defaultDiskGiB * 2 ** 30 : 0 }]
  for (const [place, key] of keys)
    disks.push({ storage: wanted.get(formatStorageKey(place)) ?? storage, bytes: parseDiskBytes(wanted.get(key)) })
  for (const { place, sizeBytes } of listAttachedDisks(template))
    if (!keys.has(place)) disks.push({ storage, bytes: sizeBytes || 0 })

  return disks.map((disk) => ({ ...disk, node, content: kindOf(guest).content }))
}

function listFileStorages({ node, template, download, vendorData }: GuestCreationPlan): readonly StorageDemand[] {
  const demands: StorageDemand[] = []
  if (template !== null && !isVolumeId(template.name))
    demands.push({ node, storage: template.storage, content: 'vztmpl' })
  if (download !== undefined) demands.push({ node, storage: download.storage, content: download.content })

  const { storage = '' } = parseGuestVolume(vendorData?.volume ?? '')
  for (const each of vendorData?.nodes ?? []) demands.push({ node: each, storage, content: 'snippets' })
  return demands
}

/** The files that must be on the node already, because the creation does not download them. */
export function listCreationFiles(guest: GuestCreationPlan): readonly string[] {
  const { template, image, installer, download, settings = [] } = guest
  const source = template?.name ?? image?.volume ?? (download === undefined ? installer : undefined)
  return [source ?? '', ...listIsos(parseGuestLines(settings.join('\n')))].filter(isVolumeId)
}

/** Has only what the lab adds to what the guest has. */
export function listChangeNeeds(guest: GuestHardwareState): GuestNeeds {
  const { name, node, vmid, tool, actual, wanted } = guest
  const present = listNicAddresses(actual)
  const memory = wanted.get('memory') ?? actual.get('memory')

  return {
    name,
    node,
    vmid,
    tool,
    storages: listAddedDisks(guest),
    files: listIsos(wanted).filter((volume) => !listIsos(actual).includes(volume)),
    bridges: listNicBridges(wanted).filter((bridge) => !listNicBridges(actual).includes(bridge)),
    addresses: listNicAddresses(wanted).filter(
      ({ nic, ip }) => !present.some((old) => old.nic === nic && old.ip === ip),
    ),
    memoryBytes: parseMemoryBytes(memory) - parseMemoryBytes(actual.get('memory')),
  }
}

function listAddedDisks(guest: GuestHardwareState): readonly SizedStorageDemand[] {
  const { node, tool, actual, wanted } = guest
  const { content } = kindOf(guest)
  const attached = listAttachedDisks(actual)

  const demands: SizedStorageDemand[] = []
  for (const [place, key] of listLabDiskKeys(wanted, tool)) {
    const disk = attached.find((each) => each.place === place)
    const storage = wanted.get(formatStorageKey(place)) ?? disk?.storage ?? findDefaultStorage(actual)
    const bytes = parseDiskBytes(wanted.get(key))
    if (storage === undefined) continue

    const needsVolume = disk === undefined ? isCreatedEmpty(guest, place, key) : disk.storage !== storage
    if (needsVolume) demands.push({ node, storage, content, bytes })
    else if (disk !== undefined && bytes > disk.sizeBytes)
      demands.push({ node, storage, bytes: bytes - disk.sizeBytes })
  }
  return demands
}

function isCreatedEmpty(guest: GuestHardwareState, place: string, key: string): boolean {
  return !isFirstDiskKey(key) && locateDisk(guest, place).kind !== 'detached'
}

/** That of the first disk, as in storage_for in update-hardware.sh. */
function findDefaultStorage(actual: GuestLines): string | undefined {
  const bootOrder = parsePvePropertyString(actual.get('boot') ?? '').get('order') ?? ''
  const slots = ['rootfs', ...bootOrder.split(';'), 'scsi0', 'virtio0', 'sata0', 'ide0']
  const disks = listAttachedDisks(actual)
  return slots.flatMap((slot) => disks.filter((disk) => disk.slot === slot))[0]?.storage
}

function listIsos(lines: GuestLines): readonly string[] {
  return [...lines].flatMap(([key, value]) => (parseGuestKey(key).kind === cdromKind && isVolumeId(value) ? value : []))
}

function isVolumeId(text: string): boolean {
  return parseGuestVolume(text).storage !== undefined
}

/** The line of a TPM has no size. */
function parseDiskBytes(line = ''): number {
  return parseGuestVolume(`size=${line}`).sizeBytes || 0
}

/** A VM may have "current=2048". The default is that of Proxmox VE. */
export function parseMemoryBytes(mebibytes = '512'): number {
  return Number(/\d+/.exec(mebibytes)?.[0] ?? 0) * 2 ** 20
}
