/** What a deployment is asked to do, and by what means. */
import type { Id, PerHost, Renderer } from '../../../renderers/renderer.ts'
import type { Secrets } from '../bundle/fill.ts'
import type { Bundle, Rendering, Way } from '../bundle/rendering.ts'
import type { Clock } from './clock.ts'
import type { Report } from './event.ts'
import type { Connect } from './ssh/remote.ts'

export interface DeployRequest {
  /** What the hosts should hold. */
  readonly target: Rendering
  readonly renderers: readonly Renderer[]
  /** Null: they cannot be read, which only a run that does not apply can do without. */
  readonly secrets: Secrets | null
  /** The commit that the target was rendered from; null where there is none. */
  readonly commit: string | null
  /** False: says what would be done, and writes nothing on any host. */
  readonly apply: boolean
  /** Only these hosts; empty: all. */
  readonly only: readonly string[]
  /** Hosts that count as lost. */
  readonly without: readonly string[]
  /** Files that were there before us may be overwritten. */
  readonly adopt: boolean
  /** "host:path" of files that somebody edited, and that may be overwritten. */
  readonly override: readonly string[]
  readonly acceptOutage: readonly Id[]
  /** Losses that are accepted: "backups@110", "storage@tank", "settings@pve4". "all" is for rehearsal hosts. */
  readonly acceptLoss?: readonly string[] | 'all'
  /** No guest is started anew now; what waits for that is said. Absent: they are, where a change asks for it. */
  readonly postponeRestarts?: boolean
  /** Guests are migrated and renamed in Proxmox VE as the lab says. Absent for rehearsal hosts, whose guests cannot migrate. */
  readonly relocatesGuests?: boolean
  /** Guests whose disks change are backed up before the first step. */
  readonly backupFirst?: boolean
  /** Key pairs made on their hosts that may be others than those that were deployed. */
  readonly acceptKey: readonly Id[]
  /** After a failure the earlier steps of the rollout stay. */
  readonly keep: boolean
  /** A node that the others count on until right before this is carried out; only for a run that looks. */
  readonly gone?: string
  /** A new server that is about to get the quorum device's certificates from the other nodes. `gone` is one too. */
  readonly replacing?: string
  /** Digest of the rollout that was reviewed; any other is refused. Null: none was. */
  readonly reviewed: string | null
  /** How the hosts were reached until now; needed where an address of theirs is about to change. */
  readonly formerWays?: PerHost<Way>
  /** Hosts that got files until now: a guest whose last one leaves has to be asked once more. */
  readonly holding?: readonly string[]
  /** Hosts that come last. */
  readonly last: readonly string[]
  /** Those of them that this run is at work on, or goes out through. */
  readonly own?: readonly string[]
  readonly connect: Connect
  readonly clock: Clock
  readonly report: Report
  /**
   * What all hosts were last brought to; empty where nothing is known. Asked after a failure that was taken back completely. Absent where it does not matter which
   * step failed: no other commit is held, or it is held in any case.
   */
  lastDeployed?(): Promise<PerHost<Bundle>>
  /**
   * Whether a commit that hosts are at (its full hash) is in the history of the one that is deployed. Absent where a person has named what is deployed, and may
   * go back on purpose.
   */
  isInHistory?(commit: string): Promise<boolean>
  /** The lab at a commit that hosts are at (its full hash), rendered by this release; null if that fails. Absent outside a repository. */
  renderCommit?(commit: string): Promise<Rendering | null>
  /** Called before the first host is written to; never where nothing has to be written anywhere. */
  begins?(): Promise<void>
  /** Who deploys, for whoever comes second; where to look; and a random word that nobody else has. */
  readonly owner: string
  readonly run: string
  readonly token: string
  /** The lease's length; a killed run blocks the next one for that long, and until its timers have fired. 60 where it is not given. */
  readonly leaseSeconds?: number
}

/** All hosts, everything whole, nothing of anybody else's touched: what a run is asked where nobody asks for more. */
export const noExceptions = {
  only: [],
  without: [],
  adopt: false,
  override: [],
  acceptOutage: [],
  acceptKey: [],
  keep: false,
  reviewed: null,
} as const satisfies Partial<DeployRequest>
