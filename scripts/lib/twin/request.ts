/** What a rehearsal is asked to do, and what it tells meanwhile: plain data, for it runs in a process of its own. */
import type { Rendering } from '../bundle/rendering.ts'
import type { Event } from '../deployment/event.ts'
import type { Fault } from './faults/fault.ts'
import type { Image } from './machines/image.ts'
import type { Wiring } from './machines/wiring.ts'
import type { RealNodes } from './node-image/real-node.ts'

export interface RehearsalRequest {
  readonly wiring: Wiring
  readonly before: Rendering
  readonly after: Rendering
  /** Services of the lab that neither side has here: a person installs their programs. */
  readonly absent: readonly string[]
  /** Hosts whose bonds are plain ports here; absent where nobody looked. */
  readonly bonded?: readonly string[]
  readonly base: string | null
  readonly commit: string | null
  /** By host. */
  readonly images: Readonly<Record<string, Image>>
  /** Absent: the Proxmox VE nodes are Debian with test doubles. */
  readonly realNodes?: RealNodes
  /** VMs with "create" that run as machines of their own beside real nodes. */
  readonly uncreatedVms?: readonly string[]
  /** Where deployed bases are kept between rehearsals. Absent: none is. */
  readonly bases?: string
  /** A folder of this rehearsal's own. */
  readonly folder: string
  readonly cgroup: string
  /** Hosts that come last. */
  readonly last: readonly string[]
  readonly faults: readonly Fault[]
  /** After the rollout every node is killed in turn, and not only the one that has what only one may have. */
  readonly eachNode: boolean
  /** Groups that may fall below their minimum. */
  readonly acceptOutage: readonly string[]
  /** The machines stay up after the report, until the process is ended. */
  readonly keep: boolean
  /** The lab's folder: the registry of renderers is found from it. */
  readonly lab: string
  /** How this quorate is started: the words before a part's name. */
  readonly quorate: readonly string[]
}

/** What a rehearsal tells while it runs. */
export type Tell = (
  word: { readonly kind: 'stage'; readonly text: string } | { readonly kind: 'event'; readonly event: Event },
) => void
