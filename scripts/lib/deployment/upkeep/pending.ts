/** What apt would update, and why that must not be done. Pure. */
import type { Bundle } from '../../bundle/rendering.ts'
import { simulationIn } from '../packages/simulation.ts'

export interface Update {
  readonly name: string
  /** Null where it is new. */
  readonly from: string | null
  readonly to: string
  /** "Debian:13.2/stable [amd64]". */
  readonly origin: string
  readonly security: boolean
}

/** An update that apt leaves out. held: by apt-mark. kept-back: its dependencies cannot be met, or it is phased. */
export interface HeldUpdate extends Update {
  readonly reason: 'held' | 'kept-back'
}

export interface Pending {
  /** Those for security first. */
  readonly packages: readonly Update[]
  readonly removed: readonly string[]
  /** Those for security first. Absent if there is none. */
  readonly held?: readonly HeldUpdate[]
}

export const nothingPending: Pending = { packages: [], removed: [] }

/** Of what "apt-get -s dist-upgrade" prints. A package that is only configured was left half installed. */
export function pendingIn(text: string): Pending {
  const lines = [...text.matchAll(/^(?:Inst|Conf) (\S+) (?:\[(\S+)\] )?\((\S+) ([^)]*)\)/gm)].toReversed()
  const all = new Map(
    lines.map(([, name = '', from = null, to = '', origin = '']) => [
      name,
      { name, from, to, origin, security: /security/i.test(origin) },
    ]),
  )
  const held = heldIn(text).filter(({ name }) => !all.has(name))
  const pending = { packages: securityFirst([...all.values()]), removed: simulationIn(text).removed }
  return held.length === 0 ? pending : { ...pending, held: securityFirst(held) }
}

/** Of the lines that upkeep.sh adds: "apt list --upgradable", the holds, and the updates as they would be without holds. */
function heldIn(text: string): readonly HeldUpdate[] {
  const holds = new Set(text.match(/(?<=^Hold )[^\s:]+/gm))
  const origins = new Map(
    [...text.matchAll(/^Unheld (\S+) \S+ \(\S+ ([^)]*)\)/gm)].map(([, name, origin]) => [name, origin]),
  )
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

function securityFirst<T extends Update>(updates: readonly T[]): readonly T[] {
  return updates.toSorted((a, b) => Number(b.security) - Number(a.security) || (a.name < b.name ? -1 : 1))
}

/** Packages whose first number is that of a release, and what to read before it changes. */
const releases = new Map([
  ['base-files', 'https://www.debian.org/releases/stable/releasenotes'],
  ['pve-manager', 'https://pve.proxmox.com/wiki/Category:Upgrade'],
])
const vital = /^(proxmox-ve$|pve-(?!kernel)|openssh-server$|ifupdown2?$|systemd(-sysv|-boot)?$|grub-|sudo$|zfs)/

export function objectionsTo({ packages, removed }: Pending, { parts }: Bundle): readonly string[] {
  const needed = parts.flatMap(({ needs }) => Object.keys({ ...needs.packages, ...needs.installed }))
  return [
    ...packages
      .filter(
        ({ name, from, to }) => releases.has(name) && from !== null && Number.parseInt(from) !== Number.parseInt(to),
      )
      .map(
        ({ name, from, to }) =>
          `${name} ${from} → ${to} is another release, which is done by hand: ${releases.get(name)}`,
      ),
    ...removed
      .filter((name) => vital.test(name) || needed.includes(name))
      .map((name) => `apt would remove ${name}: see its sources in /etc/apt`),
  ]
}

/**
 * Packages that are updated before all others, each in a call of its own, with all groups healthy in between: what carries networks, then votes, then /etc/pve.
 * They restart by themselves, and pve-ha-manager hangs without a quorum.
 */
export function oneByOne({ packages }: Pending, { parts }: Bundle): readonly string[] {
  const carrying = parts.filter(({ layer }) => [4, 6, 8].includes(layer)).toSorted((a, b) => a.layer - b.layer)
  const names = [
    ...carrying.flatMap(({ needs }) => Object.keys({ ...needs.packages, ...needs.installed })),
    'pve-cluster',
  ]
  return [...new Set(names)].filter((name) => packages.some((each) => each.name === name && each.from !== null))
}

export function bringsKernel({ packages }: Pending): boolean {
  return packages.some(({ name }) => /^(linux-image|proxmox-kernel|pve-kernel)-\d/.test(name))
}

/** Whether NICs may get other names at the next boot. */
export function mayRenameNics(pending: Pending): boolean {
  return bringsKernel(pending) || pending.packages.some(({ name }) => /^(?:udev|systemd)(?::|$)/.test(name))
}
