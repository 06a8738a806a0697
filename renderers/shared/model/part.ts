/** Types for the parts of a service on a host, and their prerequisites. */
import type { HostEffect } from './host-effect.ts'
import type { ManagedFile } from './managed-file.ts'
import type { Probe } from './group.ts'
import type { Application } from './application.ts'
import type { GuestDhcp } from './dhcp.ts'

/** The files of one service on one host that are deployed together in one step. */
export interface Part {
  /** Unique per host, and starts with the service name, such as "tinc.cluster". */
  readonly id: string
  /** The position in the rollout order. Low-risk layers come first. */
  readonly layer: RolloutLayer
  /**
   * "host": each host is deployed separately. "cluster": the files are written on all hosts in one step, and the
   * actions run only on the first host.
   */
  readonly reach: 'host' | 'cluster'
  readonly files: readonly ManagedFile[]
  /**
   * Stops and disables the units when the part is removed from the host. Skipped if all the part's files remain there.
   */
  readonly onRemove: HostEffect
  /** A short warning about hosts from which the part was removed, such as "nothing filters what comes in". */
  readonly afterwards?: string
  readonly risk?: PartRisk
  readonly needs: PartPrerequisites
  /**
   * The daemon's own validation commands, invoked as its unit invokes the daemon. They see the staged files at their
   * real paths.
   */
  readonly check: readonly Probe[]
  /** Health probes that run after the part's actions. */
  readonly probe: readonly Probe[]
  readonly task?: PartTask
  /** Set for the configuration of a guest that uses DHCP. Absent in manifests that predate this field. */
  readonly dhcpClient?: GuestDhcp
  /** Set for a Compose project. */
  readonly application?: Application
}

/** Whether the user wrote the part's commands, so that quorate cannot know what they do. */
export function isCustomPart(id: string): boolean {
  return id.startsWith('custom.')
}

/** Has a file for each custom item with folders or without files, because a step needs a file that changes. */
export const itemRecordFolder = '/etc/quorate/items/'

/**
 * Work that needs the whole rollout to be finished and that no rollback may repeat, such as ordering a certificate. A
 * deployment runs it after its last step, on one host at a time. If it fails, the deployment fails, but nothing is
 * rolled back.
 */
export interface PartTask {
  /** For progress messages, such as 'ordering the certificate "wiki"'. */
  readonly title: string
  /** A read-only command that exits with 0 if there is nothing to do. It prints one line if something is wrong. */
  readonly status: readonly string[]
  /**
   * Does the work, and prints the result as its last line. Exit codes:
   * - 0: done
   * - 3: failed for a reason that applies to all hosts, so the others are not tried
   * - 75: not attempted, because an earlier attempt has failed too recently
   * - any other: failed on this host
   */
  readonly run: readonly string[]
  /** Like `run`, but always makes an attempt. Used after exit code 75, once the work has succeeded on another host. */
  readonly retry: readonly string[]
  /** What to do after a failure. */
  readonly help: string
}

/**
 * A risk that comes with a part. The first deployment of the part is refused unless the probe succeeds on all its hosts
 * or `--accept-outage ID` is given.
 */
export interface PartRisk {
  readonly id: string
  /** A one-sentence description of the risk. */
  readonly what: string
  readonly unless: Probe
  /** How far the probe looks back. For so long after its destruction, a guest brings the risk back without the probe. */
  readonly periodDays?: number
}

/**
 * The rollout order, by risk. A change in `access`, `interfaces` or `revoking` goes to one host first and is confirmed
 * with new connections. So does a change that interrupts a network that the deployer connects through.
 */
export const layers = {
  /** Changes that only allow more traffic, for the later layers. */
  allowing: 0,
  /** Such as monitoring and ingress. */
  applications: 1,
  /** Also ups, which follows the shutdown program, and k3s servers that must accept a token before agents use it. */
  nameServices: 2,
  /** Routers, and the replicated services that others depend on. */
  infrastructure: 3,
  vpn: 4,
  access: 5,
  /** A VPN that carries a quorum. */
  quorumVpn: 6,
  interfaces: 7,
  clusterMembership: 8,
  /** Revokes access that is no longer needed. */
  revoking: 9,
} as const

export type RolloutLayer = (typeof layers)[keyof typeof layers]

/** Takes the place of a package's path, if none is known. The host then asks dpkg, which is slower. */
export function dpkgRequirement(name: string): string {
  return `dpkg:${name}`
}

export function isDpkgRequirement(path: string): boolean {
  return path.startsWith('dpkg:')
}

/**
 * What the host needs before the part's files are deployed. Packages are installed if the lab allows it, and the
 * folders in `made` are created.
 */
export interface PartPrerequisites {
  /** Maps a Debian package to a path that the package installs, or to `dpkgRequirement(name)`. */
  readonly packages: Readonly<Record<string, string>>
  readonly directories: readonly string[]
  /**
   * Packages that are not checked on the host, because the host runs the service with its own files. The format is that
   * of `packages`. Absent if there are none.
   */
  readonly installed?: Readonly<Record<string, string>>
  /**
   * Packages that are removed when the part's packages are installed. To avoid a gap in service, the new package's unit
   * starts immediately, with Debian's default configuration.
   */
  readonly replaces?: readonly string[]
  /** Set if the part's service needs a package from its vendor's apt source, which rehearsal hosts do not have. */
  readonly hasVendorProgram?: true
  /** Folders that a package fails to create. They are created before the part's actions run, and are never removed. */
  readonly made?: readonly string[]
  /** Folders that the lab describes, parents first. They are created before the part's files, and are never removed. */
  readonly folders?: readonly ManagedFolder[]
  /**
   * Files that only the administrator can create. Maps each path to the command that creates the file. If the command
   * must run on another machine, its text says so.
   */
  readonly byHand?: Readonly<Record<string, string>>
  /** For paths of `byHand`: how a deployment installs the program instead, if the lab has `packages: install`. */
  readonly installers?: Readonly<Record<string, ProgramInstaller>>
}

/** It is only created if its parent exists, because a missing parent may be a disk that is not mounted. */
export type ManagedFolder = {
  readonly path: string
  /** User and group, by name or number. If absent, a new folder belongs to root, and an existing one keeps its owner. */
  readonly owner?: string
  /** Four octal digits. If absent, a new folder gets 0755, and an existing one keeps its mode. */
  readonly mode?: string
}

/** Installs a program that has no package. Like a package, the program stays after a rollback and after its part is removed. */
export interface ProgramInstaller {
  readonly version: string
  /** What `run` needs, in the format of `PartPrerequisites.packages`. A host that has the program does not get them. */
  readonly packages: Readonly<Record<string, string>>
  /**
   * Must start nothing, and must create the program's path last, so that the next run repeats an interrupted
   * installation. If it fails, its last line says why.
   */
  readonly run: readonly string[]
  /** What to do after a failure, by the exit code of `run`. */
  readonly help: Readonly<Record<number, string>>
}
