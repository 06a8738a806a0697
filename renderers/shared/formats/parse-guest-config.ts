/** Parses the configuration file of a Proxmox VE guest; see pct.conf(5) and qm.conf(5). */
import { parsePvePropertyString } from './parse-property-string.ts'

export interface GuestConfigSetting {
  readonly key: string
  readonly value: string
  /** The setting as it is written. */
  readonly line: string
}

type Settings = readonly GuestConfigSetting[]

export interface ParsedGuestConfig {
  /** The settings that apply now, in the order of the file. A key may appear more than once. */
  readonly current: Settings
  /** The lines of the guest's description, each with its "#". */
  readonly comments: readonly string[]
  /** The settings that apply from the next start, so with pending changes. The host script compares the same ones. */
  readonly values: ReadonlyMap<string, string>
  readonly pendingKeys: readonly string[]
  /** The values that cloud-init had when the running VM started, for the keys that have changed since. */
  readonly bootedWith: ReadonlyMap<string, string>
  /** The settings of each snapshot, by name. */
  readonly snapshots: ReadonlyMap<string, Settings>
}

/** A disk, drive or mount point. */
export interface GuestConfigVolume {
  /** A volume ID, a path on the node, "cdrom" or "none". */
  readonly source: string
  /** Undefined unless `source` is a volume ID. */
  readonly storage: string | undefined
  /** NaN if no size is recorded. */
  readonly sizeBytes: number
  readonly properties: ReadonlyMap<string, string>
}

export function parseGuestConfig(text: string): ParsedGuestConfig {
  const [main = '', ...rest] = `\n${text}`.split(/^(?=\[)/m)
  const sections = rest.map((section) => [/^\[([^\]]*)\]/.exec(section)?.[1] ?? '', parseSettings(section)] as const)
  const settingsIn = (...names: readonly string[]) =>
    sections.flatMap(([name, settings]) => (names.includes(name) ? settings : []))
  const current = parseSettings(main)
  return {
    current,
    comments: main.split('\n').filter((line) => line.startsWith('#')),
    ...applyPendingChanges(current, settingsIn('PENDING', 'pve:pending')),
    bootedWith: new Map(settingsIn('special:cloudinit').map(({ key, value }) => [key, value])),
    snapshots: new Map(sections.filter(([name]) => name !== 'PENDING' && !name.includes(':'))),
  }
}

export function isGuestVolumeKey(key: string): boolean {
  return /^(?:rootfs|(?:mp|scsi|sata|ide|virtio|efidisk|tpmstate|unused)\d+)$/.test(key)
}

export function parseGuestVolume(value: string): GuestConfigVolume {
  const properties = parsePvePropertyString(value, 'volume')
  const source = properties.get('volume') ?? properties.get('file') ?? ''
  const [, amount, unit = ''] = /^([\d.]+)(?:([KMGT])(?:iB)?)?$/.exec(properties.get('size') ?? '') ?? []
  return {
    source,
    storage: /^([A-Za-z][\w.-]*):/.exec(source)?.[1],
    sizeBytes: Number(amount) * 1024 ** ['', 'K', 'M', 'G', 'T'].indexOf(unit),
    properties,
  }
}

/**
 * Returns the VMID that owns a volume, or undefined if its name has none, as for an ISO or an iSCSI LUN. On a directory
 * the folder decides, and elsewhere the name. A linked clone has its base volume in front (pve-storage 9.1.7,
 * parse_volname).
 */
export function findVolumeOwner({ source }: Pick<GuestConfigVolume, 'source'>): number | undefined {
  const name = /^[A-Za-z][\w.-]*:(\S+)$/.exec(source)?.[1] ?? ''
  const owner =
    /^(?:\d+\/\S+\/)?(\d+)\/./.exec(name) ??
    /^(?:base(?:vol)?-\d+-\S+\/)?(?:base|basevol|subvol|vm)?-(\d+)-./.exec(name)
  return owner === null ? undefined : Number(owner[1])
}

/** Only the owner of a volume replicates and migrates it, and destroying the owner deletes it. */
export function findOtherOwner(volume: Pick<GuestConfigVolume, 'source'>, vmid: number): number | undefined {
  const owner = findVolumeOwner(volume)
  return owner === vmid ? undefined : owner
}

export function listConfiguredVolumes(settings: Settings): readonly (GuestConfigVolume & { readonly key: string })[] {
  return settings.flatMap(({ key, value }) => (isGuestVolumeKey(key) ? [{ key, ...parseGuestVolume(value) }] : []))
}

/** Accepts more spellings than Proxmox VE does, so that a check for dangerous settings misses none. */
function parseSettings(text: string): Settings {
  return text.split('\n').flatMap((line) => {
    const [, key, value = ''] = /^[ \t]*([\w.-]+)[ \t]*[:=](.*)$/s.exec(line) ?? []
    return key === undefined ? [] : [{ key, value: value.replaceAll(/^[ \t]+|[ \t\r]+$/g, ''), line }]
  })
}

function applyPendingChanges(current: Settings, pending: Settings): Pick<ParsedGuestConfig, 'values' | 'pendingKeys'> {
  const isReadByProxmox = ({ line }: GuestConfigSetting) => /^[a-z]/.test(line)
  const values = new Map(current.filter(isReadByProxmox).map(({ key, value }) => [key, value]))
  const pendingKeys: string[] = []
  for (const { key, value } of pending.filter(isReadByProxmox)) {
    const keys = key === 'delete' ? (value.match(/[^\s,;!]+/g) ?? []) : [key]
    pendingKeys.push(...keys)
    if (key === 'delete') for (const deleted of keys) values.delete(deleted)
    else values.set(key, withCurrentSize(key, value, values.get(key) ?? ''))
  }
  return { values, pendingKeys }
}

/** Resizing a disk updates only the main section (pve-container 6.1.10, LXC/Config.pm; qemu-server 9.2.6, API2/Qemu.pm). */
function withCurrentSize(key: string, pending: string, current: string): string {
  if (!isGuestVolumeKey(key)) return pending
  const { source, properties } = parseGuestVolume(current)
  if (source !== parseGuestVolume(pending).source || !properties.has('size')) return pending
  const size = `size=${properties.get('size')}`
  return /(?:^|,)size=/.test(pending) ? pending.replace(/(?<=^|,)size=[^,]*/, size) : `${pending},${size}`
}
