/** Where a guest's file takes a key, by the lab's name for it or by that of Proxmox VE. */
import { anyIndex, anyName, type KeyPlace } from '../key-places.ts'
import { bindMountKind, nodeDiskKind, pciKind } from './devices.ts'
import { bootDiskKind, diskKind, mountKind, rootDiskKind } from './disks.ts'
import { guestKeyKinds } from './keys.ts'
import type { GuestKeyKind, GuestType } from './kind.ts'
import { nicKind } from './nics.ts'
import { findOption, type OptionScope } from './option-table.ts'
import { findSubOptionRefusal } from './sub-options.ts'

/** `type` is undefined if it is not known. */
export function listGuestKeyPlaces(key: string, type: GuestType | undefined): readonly KeyPlace[] {
  const types: readonly GuestType[] = type === undefined ? ['vm', 'lxc'] : [type]
  return types.flatMap((each) => [
    ...listOwnKeyPlaces(key, each),
    ...listPropertyPlaces(key, each),
    ...listOptionPlaces(key, each),
  ])
}

/** The keys that are not part of the guest's configuration, and so have no kind. */
const otherKeys = ['after', 'backup', 'node', 'os', 'title', 'vmid']

/** Only the keys at the top level and in `create`. Ignores case, because options are in lower case. */
export function listOwnKeyPlaces(key: string, type: GuestType): readonly KeyPlace[] {
  const paths = [...otherKeys, ...listKinds(type).flatMap(({ labKeys }) => labKeys)].map((path) => path.split('.'))
  const places = paths.map((path) => ({ parent: path.slice(0, -1), key: path.at(-1)! }))
  return places.filter((place) => place.key.toLowerCase() === key.toLowerCase())
}

function listKinds(type: GuestType): readonly GuestKeyKind[] {
  return guestKeyKinds.filter(({ only }) => only === undefined || only === type)
}

function listPropertyPlaces(key: string, type: GuestType): readonly KeyPlace[] {
  const places: KeyPlace[] = []
  for (const kind of listKinds(type)) {
    const parent = locateItem(kind)
    for (const [name, { labKey }] of Object.entries(kind.properties ?? {}))
      if (key === name || key === labKey.toLowerCase()) places.push({ parent, key: labKey })

    // Proxmox VE has these two only as parts of other properties.
    const hasStorage = kind === diskKind || kind === mountKind
    if ((key === 'storage' && hasStorage) || (key === 'dhcp' && kind === nicKind)) places.push({ parent, key })
  }
  return places
}

/** The path of one disk, NIC or device. */
function locateItem(kind: GuestKeyKind): readonly string[] {
  if (isFirstDisk(kind)) return ['create']
  return [...(kind.labKeys[0] ?? '').split('.'), kind.type === 'list' ? anyIndex : anyName]
}

function isFirstDisk(kind: GuestKeyKind): boolean {
  return kind === rootDiskKind || kind === bootDiskKind
}

/** SCSI stands for all buses, because it is the default. */
const hardware: Readonly<Record<GuestType, readonly (readonly [GuestKeyKind, OptionScope])[]>> = {
  vm: [
    [bootDiskKind, 'scsi'],
    [diskKind, 'scsi'],
    [nodeDiskKind, 'scsi'],
    [nicKind, 'vm-net'],
    [pciKind, 'hostpci'],
  ],
  lxc: [
    [rootDiskKind, 'rootfs'],
    [mountKind, 'mp'],
    [bindMountKind, 'mp'],
    [nicKind, 'lxc-net'],
  ],
}

/** What the web interface of Proxmox VE calls these options. */
const optionsByLabel: ReadonlyMap<string, string> = new Map([
  ['display', 'vga'],
  ['dns', 'nameserver'],
  ['domain', 'searchdomain'],
  ['notes', 'description'],
])

function listOptionPlaces(key: string, type: GuestType): readonly KeyPlace[] {
  const name = optionsByLabel.get(key) ?? key
  const parents = findOption(type, name) === undefined ? [] : [['create', 'options']]
  for (const [kind, scope] of hardware[type])
    if (findOption(scope, name) !== undefined && findSubOptionRefusal(kind, name) === null)
      parents.push([...locateItem(kind), isFirstDisk(kind) ? 'diskOptions' : 'options'])
  return parents.map((parent) => ({ parent, key: name, isOption: true }))
}
