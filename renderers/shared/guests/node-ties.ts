/** Finds the devices and folders of its node that a guest uses, and decides whether another node can take it over. */
import { normalizePath } from '../formats/normalize-path.ts'
import { isGuestVolumeKey, parseGuestVolume, type GuestConfigSetting } from '../formats/parse-guest-config.ts'
import { parsePvePropertyString } from '../formats/parse-property-string.ts'
import { hostLabPath, type Host, type LabPath } from '../model/lab.ts'
import { bindMountKind, isDeviceOfEveryNode } from './devices.ts'
import { deviceKinds, listGuestItems, type GuestItemOfKind } from './keys.ts'
import type { NodeClaim } from './kind.ts'

export interface GuestNodeTie {
  /** For example "the PCI device 01:00.0". */
  readonly what: string
  /** A guest with a mapped device can start on any node of the mapping, but cannot migrate while it is running. */
  readonly isMapped: boolean
  readonly at: LabPath
  /** How to let the guest start on another node. */
  readonly help: string
}

/** Bind mounts come last, because messages name the first tie, and a folder is the easiest to share. */
export function listGuestNodeTies(host: Host): readonly GuestNodeTie[] {
  const items = listGuestItems(host.guest?.create ?? {}, deviceKinds)
  const sorted = items.toSorted((a, b) => Number(a.kind === bindMountKind) - Number(b.kind === bindMountKind))
  return sorted.flatMap(({ tie, path = [] }) => {
    if (tie === undefined) return []
    return { what: tie.what, isMapped: tie.isMapped === true, at: hostLabPath(host, ...path), help: tie.help }
  })
}

/** A claim, with the item of the guest's file that makes it. */
export type GuestClaim = NodeClaim & GuestItemOfKind & { readonly at: LabPath }

export function listGuestClaims(host: Host): readonly GuestClaim[] {
  return listGuestItems(host.guest?.create ?? {}, deviceKinds).flatMap((item) =>
    item.claim === undefined ? [] : { ...item, ...item.claim, at: hostLabPath(host, ...(item.path ?? [])) },
  )
}

/** The suffix that names a part: "0000:01:00" includes its function ".1", and a disk includes its partitions. */
const partSuffixes: Readonly<Record<string, RegExp>> = { pci: /\.\d$/, disk: /-part\d+$/ }

/** Whether two claims on one node are for the same thing, or one is for a part of the other. */
export function doClaimsOverlap(a: NodeClaim, b: NodeClaim): boolean {
  const toWhole = ({ resource, id }: NodeClaim) => id.replace(partSuffixes[resource] ?? '', '')
  return a.resource === b.resource && (a.id === b.id || a.id === toWhole(b) || toWhole(a) === b.id)
}

export interface ConfiguredNodeTie {
  readonly key: string
  readonly isMapped: boolean
}

/** Also finds what the lab cannot describe, such as a serial port or a raw mount entry. */
export function listConfiguredNodeTies(settings: readonly GuestConfigSetting[]): readonly ConfiguredNodeTie[] {
  return settings
    .filter((setting) => isMapped(setting) || isNodeResource(setting))
    .map((setting) => ({ key: setting.key, isMapped: isMapped(setting) }))
}

function isMapped({ key, value }: GuestConfigSetting): boolean {
  return /^virtiofs\d/.test(key) || (/^(?:hostpci|usb)\d/.test(key) && /(?:^|,)mapping=/.test(value))
}

function isNodeResource({ key, value }: GuestConfigSetting): boolean {
  if (isGuestVolumeKey(key)) {
    const { source, properties } = parseGuestVolume(value)
    return (source.startsWith('/') || source === 'cdrom') && properties.get('shared') !== '1'
  }
  // Every node has these two devices, and the kernel's own file systems have no path as their source.
  if (key === 'lxc.mount.entry') return /^\/(?!dev\/(?:net|net\/tun|fuse) )/.test(value)
  if (/^dev\d/.test(key))
    return !isDeviceOfEveryNode(normalizePath(parsePvePropertyString(value, 'path').get('path') ?? ''))
  return /^(?:hostpci|parallel)\d/.test(key) || (/^(?:usb|serial)\d/.test(key) && !/spice|socket/.test(value))
}

/** The facts come from the lab in an analysis, and from the nodes in a run. */
export interface GuestPlacementNeeds<Tie> {
  /** The devices and folders of its node that the guest uses. */
  readonly ties: readonly Tie[]
  /** Whether the guest is running when it leaves its node. It is not in a failover. */
  readonly isRunning: boolean
  /** The storages and networks that the guest uses, each with whether the node has it. */
  readonly storages: ReadonlyMap<string, boolean>
  readonly networks: ReadonlyMap<string, boolean>
  /** In the same unit. NaN if a value is unknown. */
  readonly memory: { readonly needed: number; readonly spare: number }
}

export type GuestPlacementObstacle<Tie> =
  | { readonly kind: 'device' | 'mapped-device'; readonly ties: readonly [Tie, ...Tie[]] }
  | { readonly kind: 'storage' | 'network'; readonly name: string }
  | { readonly kind: 'memory' }

/** Unknown memory is an obstacle. A mapped device is one only while the guest is running. */
export function findGuestPlacementObstacles<Tie extends { readonly isMapped: boolean }>(
  needs: GuestPlacementNeeds<Tie>,
): readonly GuestPlacementObstacle<Tie>[] {
  const obstacles: GuestPlacementObstacle<Tie>[] = []
  const [device, ...moreDevices] = needs.ties.filter((tie) => !tie.isMapped)
  if (device !== undefined) obstacles.push({ kind: 'device', ties: [device, ...moreDevices] })
  const [mapped, ...moreMapped] = needs.ties.filter((tie) => tie.isMapped)
  if (mapped !== undefined && needs.isRunning) obstacles.push({ kind: 'mapped-device', ties: [mapped, ...moreMapped] })
  for (const [name, isPresent] of needs.storages) if (!isPresent) obstacles.push({ kind: 'storage', name })
  for (const [name, isPresent] of needs.networks) if (!isPresent) obstacles.push({ kind: 'network', name })
  const fits = needs.memory.needed <= needs.memory.spare
  if (!fits) obstacles.push({ kind: 'memory' })
  return obstacles
}
