/**
 * What an entry in the description of guest keys says. keys.ts lists the entries.
 *
 * A setting has three forms. The lab and Proxmox VE are compared in the middle one, the lines of the guest's view:
 *
 *   the guest's file            format →   a line              ← view   the guest's configuration
 *   bindMounts:                            bind/srv: /tank,ro=1         mp3: /tank,mp=/srv,ro=1
 *     /srv: { source: /tank, readOnly: true }                  ← read
 */
import type { GuestCreateOptions, SubOptions } from '../model/guest-create-options.ts'
import type { GuestConfigReader } from './config-reader.ts'
import type { GuestProperties } from './properties.ts'

export interface GuestKeyKind {
  /** The keys of a guest's file, such as "create.bindMounts". */
  readonly labKeys: readonly string[]
  /** The keys of the guest's configuration. "#" stands for any number. */
  readonly proxmoxKeys: readonly string[]
  /** The keys of its lines. "NAME" stands for a slot or an ID, and "/PATH" for a path. Hosts store these keys. */
  readonly lines: readonly string[]
  /** The type of the first lab key. "words" is a list that is one value, and "list" has one device in each item. */
  readonly type?: 'boolean' | 'number' | 'size' | 'text' | 'words' | 'list' | 'map'
  /** Absent if both VMs and containers can have it. */
  readonly only?: GuestType
  /** Names a line in plans, drift and refusals. Default: its key. Manifests store the labels of lines that restart. */
  readonly label?: (name: string) => string
  /** Set if the label says what the first property of the line does. */
  readonly isNamedAfterSource?: true
  /** Absent if every change applies at once. */
  readonly restart?: GuestRestartRule
  /** Set for a disk. It is never shrunk or removed, and its line starts with its size. */
  readonly holdsData?: true
  /**
   * Set if it is removed from the guest when it leaves the lab. A manifest lists the kinds of a group only if the guest
   * has one of them, and those of "always" always. So a new kind needs a new group, or every manifest would change.
   */
  readonly removalGroup?: string
  /** Set if two guests cannot have the same value, so that it cannot be in guest-defaults.yaml. */
  readonly isUnique?: true
  /** The keys of which each item of a list has exactly one. */
  readonly identifiers?: readonly string[]
  /** The properties in Proxmox VE's value that have a key in the lab. The others are sub-options. */
  readonly properties?: GuestProperties
  /** The sub-options that only this kind refuses. */
  readonly refusedOptions?: readonly SubOptionRefusal[]
  /** Lab → lines, with the other facts about each disk, device or value. */
  readonly format?: (guest: LabGuest) => readonly GuestItem[]
  /** One of `proxmoxKeys` → lines, as the host script derives them. Absent if the setting is its own line. */
  readonly view?: (key: string, value: string, config: GuestLines) => readonly GuestLine[]
  /** Configuration → lab, for `import` and `pull`. Undefined values are left out. */
  readonly read?: (config: GuestConfigReader) => { readonly [K in keyof LabGuest]?: LabGuest[K] | undefined }
}

/** Follows vmconfig_hotplug_pending in qemu-server 9.2.6 (QemuServer.pm) and pve-container 6.1.10 (LXC/Config.pm). */
interface GuestRestartRule {
  /** The guests that some change of the line restarts. */
  readonly when: 'always' | GuestType | ((name: string, guest: RunningGuest) => boolean)
  /** The changes that apply at once all the same. A value is undefined if the line is added or removed. */
  readonly isLive?: (old: string | undefined, next: string | undefined, name: string) => boolean
  /** Whether a change of this sub-option restarts the guest. Default: yes. */
  readonly forOption?: (option: string, guest: RunningGuest) => boolean
  /** What the restart applies. Default: the kind's label. */
  readonly label?: (name: string) => string
  /** Set if the running guest does not notice the change, so that the restart is left to the administrator. */
  readonly isOptional?: true
}

export interface RunningGuest {
  readonly type: GuestType
  /** The lab's lines. */
  readonly lines: GuestLines
  /** The keys of `create.options`. */
  readonly options: readonly string[]
}

/** One value, disk, NIC or device in a guest's file. */
export interface GuestItem {
  /** The key of its line. */
  readonly key: string
  /** Absent if only its sub-options have lines. */
  readonly value?: string
  /** Where a disk, NIC or device is in the guest's file. */
  readonly path?: readonly (string | number)[]
  readonly options?: SubOptions | undefined
  /** Default: "options" below `path`. */
  readonly optionsPath?: readonly string[]
  /** Changes the lines of its sub-options. Undefined omits a line. */
  readonly optionLines?: Readonly<Record<string, string | undefined>>
  /** The storage that the lab names for it. */
  readonly storage?: string | undefined
  readonly claim?: NodeClaim
  /** Set if it keeps the guest from starting on another node. */
  readonly tie?: { readonly what: string; readonly help: string; readonly isMapped?: boolean } | undefined
  /** Its row in the site's table of devices. */
  readonly summary?: readonly [title: string, source: string, ...details: (string | false | undefined)[]]
}

/** Something that must exist on the guest's node. */
export interface NodeClaim {
  readonly resource: 'pci' | 'usb' | 'disk' | 'device' | 'folder'
  /** A path, a PCI address with its domain, a USB ID or port, or "mapping=NAME". */
  readonly id: string
  /** Whether no other guest can use it at the same time. */
  readonly isExclusive: boolean
}

/** The keys of `create`, with those outside it that Proxmox VE stores too. */
export interface LabGuest extends GuestCreateOptions {
  readonly type?: GuestType
  readonly memoryMiB?: number | undefined
  readonly tags?: readonly string[]
  readonly nics?: readonly (GuestNic & { readonly options?: SubOptions | undefined })[]
}

export interface GuestNic {
  readonly network: string
  readonly bridge: string
  /** Absent for an untagged NIC. */
  readonly vlan?: number
  /** Absent if Proxmox VE chooses the MAC address. */
  readonly mac?: string
  /** Sorted options in the format of pct(1) and qm(1): "gw=10.0.1.1", "ip=10.0.1.60/24", "mtu=1400". */
  readonly at: readonly string[]
}

export type GuestType = 'lxc' | 'vm'
export type GuestLine = readonly [key: string, value: string]
/** Values by key. */
export type GuestLines = ReadonlyMap<string, string>
/** `reason` completes a sentence that starts with the option's name. */
export type SubOptionRefusal = readonly [name: RegExp, reason: string, help: string]

/** The item for a single value. None if the lab does not set it. */
export function formatItem(key: string, value: string | number | undefined): readonly GuestItem[] {
  return value === undefined || value === '' ? [] : [{ key, value: String(value) }]
}

/** The items for the map or list `labKey` of `create`. `id` is an item's key or index. */
export function formatItems<T>(
  labKey: string,
  items: Readonly<Record<string, T>> | readonly T[] | undefined,
  format: (item: T, id: string) => GuestItem,
): readonly GuestItem[] {
  return Object.entries<T>(items ?? {}).map(([id, item]) => ({
    ...format(item, id),
    path: ['create', labKey, Array.isArray(items) ? Number(id) : id],
  }))
}

/** A key is one word that ends at the first colon, and the host script ends a list of keys with "|". */
export function escapePath(path: string): string {
  return path.replaceAll(/[ %:|]/g, encodeURIComponent)
}

export function unescapePath(text: string): string {
  return text.replaceAll(/%(?:20|25|3A|7C)/g, decodeURIComponent)
}

type HotplugHardware = 'cpu' | 'disk' | 'memory' | 'network' | 'usb'

export function canHotplug({ lines }: Pick<RunningGuest, 'lines'>, hardware: HotplugHardware): boolean {
  const hotplug = lines.get('hotplug') ?? '1'
  return (hotplug === '1' ? 'disk,network,usb' : hotplug).includes(hardware)
}
