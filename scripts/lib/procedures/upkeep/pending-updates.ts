/** Parses the updates that apt would install, and finds reasons not to install them. Pure. */
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { parseAptSimulation } from '../../hosts/packages/apt-simulation.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { layers } from '../../../../renderers/shared/model/part.ts'

export interface PackageUpdate {
  readonly name: string
  /** The installed version. Null for a new package. */
  readonly from: string | null
  readonly to: string
  /** For example "Debian:13.2/stable [amd64]". */
  readonly origin: string
  readonly security: boolean
}

/**
 * An update that apt skips. held: the package is on hold (apt-mark). kept-back: its dependencies cannot be met, or the
 * update is phased.
 */
export interface HeldPackageUpdate extends PackageUpdate {
  readonly reason: 'held' | 'kept-back'
}

export interface AptUpdates {
  /** Security updates come first. */
  readonly packages: readonly PackageUpdate[]
  readonly removed: readonly string[]
  /** Security updates come first. Absent if no update is held back. */
  readonly held?: readonly HeldPackageUpdate[]
}

export const noAptUpdates: AptUpdates = { packages: [], removed: [] }

/** Parses the output of "apt-get -s dist-upgrade". A package with only a "Conf" line was left half installed. */
export function parsePendingAptUpdates(text: string): AptUpdates {
  const lines = [...text.matchAll(/^(?:Inst|Conf) (\S+) (?:\[(\S+)\] )?\((\S+) ([^)]*)\)/gm)].toReversed()
  const all = new Map<string, PackageUpdate>()
  for (const [, name = '', from = null, to = '', origin = ''] of lines)
    all.set(name, { name, from, to, origin, security: /security/i.test(origin) })
  const held = parseHeldUpdates(text).filter(({ name }) => !all.has(name))
  const pending = { packages: sortSecurityFirst([...all.values()]), removed: parseAptSimulation(text).removed }
  return held.length === 0 ? pending : { ...pending, held: sortSecurityFirst(held) }
}

/**
 * Parses the lines that upkeep.sh adds: "apt list --upgradable", the holds, and the updates that apt would install
 * without the holds.
 */
function parseHeldUpdates(text: string): readonly HeldPackageUpdate[] {
  const holds = new Set(text.match(/(?<=^Hold )[^\s:]+/gm))
  const unheld = text.matchAll(/^Unheld (\S+) \S+ \(\S+ ([^)]*)\)/gm)
  const origins = new Map([...unheld].map(([, name, origin]) => [name, origin]))
  const lines = text.matchAll(/^Upgradable ([^/\s]+)\/(\S*) (\S+) \S+ \[upgradable from: (\S+)\]/gm)
  return [...lines].map(([, name = '', suites = '', to = '', from = '']) => {
    const origin = origins.get(name) ?? suites
    return {
      name,
      from,
      to,
      origin,
      security: /security/i.test(origin),
      reason: holds.has(name) ? 'held' : 'kept-back',
    }
  })
}

function sortSecurityFirst<T extends PackageUpdate>(updates: readonly T[]): readonly T[] {
  return updates.toSorted((a, b) => Number(b.security) - Number(a.security) || (a.name < b.name ? -1 : 1))
}

/** The packages whose major version is the distribution's release, each with the guide for a release upgrade. */
const releaseUpgradeGuides = new Map([
  ['base-files', 'https://www.debian.org/releases/stable/releasenotes'],
  ['pve-manager', 'https://pve.proxmox.com/wiki/Category:Upgrade'],
])
const essentialPackages =
  /^(proxmox-ve$|pve-(?!kernel)|openssh-server$|ifupdown2?$|netplan\.io$|systemd(-sysv|-boot)?$|grub-|sudo$|zfs)/

/** Ubuntu 24.04 has base-files 13ubuntu10 and its updates, and 24.10 has 13.3ubuntu6. */
function parseRelease(version: string): string {
  return /^[\d.]+ubuntu\d+|^\d*/.exec(version)?.[0] ?? ''
}

export function findPackageUpgradeRisks(pending: AptUpdates, { parts }: HostConfigBundle): readonly string[] {
  const risks: string[] = []
  for (const { name, from, to } of pending.packages) {
    if (!releaseUpgradeGuides.has(name) || from === null || parseRelease(from) === parseRelease(to)) continue
    const guide = to.includes('ubuntu') ? 'do-release-upgrade' : releaseUpgradeGuides.get(name)
    risks.push(`${name} ${from} → ${to} is a release upgrade, which you must do manually: ${guide}`)
  }
  const needed = listNeededPackages(parts)
  const removed = pending.removed.filter((name) => essentialPackages.test(name) || needed.includes(name))
  return [...risks, ...removed.map(describeAptRemoval)]
}

export function describeAptRemoval(name: string): string {
  return `apt would remove ${name}; check the package sources in /etc/apt`
}

/**
 * Returns the packages to upgrade before all others, one at a time, with a health check of all groups in between. VPN
 * packages come first, then the quorum services, then pve-cluster. These packages restart their own daemons, and the
 * upgrade of pve-ha-manager hangs without quorum.
 */
export function packagesToUpgradeFirst({ packages }: AptUpdates, { parts }: HostConfigBundle): readonly string[] {
  const firstLayers = [layers.vpn, layers.quorumVpn, layers.clusterMembership]
  const firstParts = firstLayers.flatMap((layer) => parts.filter((part) => part.layer === layer))
  const names = unique([...listNeededPackages(firstParts), 'pve-cluster'])
  return names.filter((name) => packages.some((each) => each.name === name && each.from !== null))
}

function listNeededPackages(parts: HostConfigBundle['parts']): readonly string[] {
  return parts.flatMap(({ needs }) => Object.keys({ ...needs.packages, ...needs.installed }))
}

export function includesKernelUpdate({ packages }: AptUpdates): boolean {
  return packages.some(({ name }) => /^(linux-image|proxmox-kernel|pve-kernel)-\d/.test(name))
}

/** Whether the NICs may get different names at the next boot. */
export function updatesMayRenameNics(pending: AptUpdates): boolean {
  return includesKernelUpdate(pending) || pending.packages.some(({ name }) => /^(?:udev|systemd)(?::|$)/.test(name))
}
