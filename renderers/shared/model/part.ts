/** What one host has of a service, and needs for it. */
import type { Effect } from './effect.ts'
import type { File } from './file.ts'
import type { Probe } from './group.ts'

/** One step's worth of one service on one host. */
export interface Part {
  /** Unique per host, starts with the service's name: "tinc.cluster". */
  readonly id: string
  /** Where it stands in the order of risk: cheap to lose first. */
  readonly layer: Layer
  /** "cluster": its files are written in one step on all hosts that have the part, and its acts are done on the first of them only. */
  readonly reach: 'host' | 'cluster'
  readonly files: readonly File[]
  /** Units stopped and disabled when the part leaves the host. Not told where all of its files stay there. */
  readonly onRemove: Effect
  /** What a person has to know of hosts that the part has left, in a few words: "nothing filters what comes in". */
  readonly afterwards?: string
  readonly risk?: Risk
  readonly needs: Needs
  /** The daemon's own checkers, called as its unit calls the daemon, on the staged bytes at their real paths. */
  readonly check: readonly Probe[]
  /** Whether the part works after its units were told. */
  readonly probe: readonly Probe[]
}

/** What a lab takes on with a part. The first deployment with it is refused, unless a probe is healthy on all its hosts or `--accept-outage ID` is given. */
export interface Risk {
  readonly id: string
  /** In a sentence. */
  readonly what: string
  readonly unless: Probe
}

/**
 * 0 what only lets more in, for all that follows; 1 monitoring, ingress; 2 names; 3 router; 4 VPN; 5 access; 6 VPN that carries a quorum;
 * 7 interfaces; 8 cluster membership; 9 access again: what shuts out whom nobody needs any more.
 * What is of layer 5, 7 or 9, or interrupts a network that the deployer comes in by, goes to one host first, and new connections confirm it.
 */
export type Layer = 0 | 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9

/** What has to be on the host before the part's files: packages are installed where the lab says so, and folders of `made` are made. */
export interface Needs {
  /** Debian package → a path that it installs. */
  readonly packages: Readonly<Record<string, string>>
  readonly directories: readonly string[]
  /** Packages, like those above, that nobody asks the host for: it runs the service by files of its own. Absent: there are none. */
  readonly installed?: Readonly<Record<string, string>>
  /**
   * Packages whose place these take, and that go when they come: what such a one did for the host goes on without a pause, so the unit of the new one runs from the
   * beginning, with Debian's own configuration.
   */
  readonly replaces?: readonly string[]
  /** Folders that a package forgets: made where they are missing, before the part's units are told anything. They stay. */
  readonly made?: readonly string[]
  /** What only a person can make: a path, and how (a command; where it has to be run somewhere else than on the host, it says so). */
  readonly byHand?: Readonly<Record<string, string>>
}
