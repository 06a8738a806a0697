/** Parses the output of "apt-get -s install", and decides whether that installation is safe without supervision. Pure. */
import { unique } from '../../../../renderers/shared/collections.ts'
import type { AptJobResult } from '../client/packages.ts'

export interface AptSimulation {
  /** The packages that would be newly installed, in apt's order. */
  readonly installed: readonly string[]
  /** The packages whose version would change. */
  readonly upgraded: readonly string[]
  readonly removed: readonly string[]
}

/**
 * apt 2.6 and 3.0 print "Inst NAME [OLD] (NEW ORIGIN …)", "Remv NAME …" and "Purg NAME …". [OLD] is absent for a new
 * package.
 */
export function parseAptSimulation(text: string): AptSimulation {
  const installed: string[] = []
  const upgraded: string[] = []
  const removed: string[] = []
  for (const line of text.split('\n')) {
    const [action, name = '', version = ''] = line.split(' ')
    if (action === 'Remv' || action === 'Purg') removed.push(name)
    else if (action === 'Inst' && version.startsWith('[')) upgraded.push(name)
    else if (action === 'Inst') installed.push(name)
  }
  return { installed, upgraded, removed: unique(removed) }
}

/** These packages take over a host's network or resolver configuration, so an error could cause a lockout. */
const networkPackages =
  /^(?:ifupdown(?:2|-ng)?|network-manager|netplan\.io|systemd-networkd|systemd-resolved|resolvconf|openresolv|connman|wicd-daemon|dhcpcd5?)$/

/** Proxmox packages restart each other's daemons on upgrade, even packages that have no daemon of their own. */
const platformPackages = /^(?:lib)?(?:pve|proxmox)/

/**
 * Returns why the installation is unsafe, for example "would remove exim4", or null if it is safe. `wanted` are the
 * names passed to apt. `replaced` may be removed, because a wanted package takes over their job. A library may be
 * upgraded if no daemon from its source package is present, because apt has no other way to install packages that were
 * built against the new version.
 */
export function findUnsafeAptInstallReason(
  { installed, upgraded, removed }: AptSimulation,
  wanted: readonly string[],
  { running, room }: Pick<AptJobResult, 'running' | 'room'>,
  replaced: readonly string[] = [],
): string | null {
  const lost = removed.filter((name) => !replaced.includes(name))
  if (lost.length > 0) return `would remove ${formatNames(lost)}`
  const network = installed.filter((name) => networkPackages.test(name))
  if (network.length > 0) return `would change packages that the host's network depends on (${formatNames(network)})`
  const disruptive = upgraded.filter((name) => running.includes(name) || platformPackages.test(name))
  if (disruptive.length > 0) return `would also upgrade ${formatNames(disruptive)}, which the host is running`
  const notInstalled = wanted.filter((name) => !installed.includes(name))
  if (notInstalled.length > 0)
    return `would install ${formatNames(installed) || 'nothing'} instead of ${formatNames(notInstalled)}`
  if (room !== null && isDiskTooFull(room))
    return `would use ${kibToMib(room.neededKib)} MiB of the ${kibToMib(room.freeKib)} MiB of free disk space`
  return null
}

export function isDiskTooFull(room: AptJobResult['room']): boolean {
  // Extra free disk space to require, for files that dpkg and the daemons write.
  const reserveKib = 64 * 1024
  return room !== null && room.freeKib < room.neededKib + reserveKib
}

function formatNames(names: readonly string[]): string {
  return names.length <= 6 ? names.join(', ') : `${names.slice(0, 5).join(', ')} and ${names.length - 5} more`
}

function kibToMib(kib: number): number {
  return Math.ceil(kib / 1024)
}
