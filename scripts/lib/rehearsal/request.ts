/**
 * The input and progress messages of a rehearsal. They are plain data, because the rehearsal runs in a separate
 * process.
 */
import type { LabRendering } from '../bundle/rendering.ts'
import type { DeployEvent } from '../hosts/event.ts'
import type { FailingItems } from './failing-items.ts'
import type { RehearsalFault } from './fault.ts'
import type { RootfsImage } from './machines/image.ts'
import type { TwinTopology } from './machines/topology.ts'
import type { NodeImageSetup } from './node-image/image.ts'

export interface RehearsalRequest {
  readonly topology: TwinTopology
  readonly before: LabRendering
  readonly after: LabRendering
  /** Services that are left out of both revisions, because their programs are not in Debian. */
  readonly omittedServices: readonly string[]
  /** Absent if neither revision has an application. */
  readonly omittedContainers?: OmittedContainers
  /** The user's items that need a package which Debian lacks. They are left out of both revisions. */
  readonly uninstallableItems?: FailingItems
  /** The IDs of the parts that differ between the real revisions. Absent if this was not checked. */
  readonly changedParts?: readonly string[]
  /** The lab's quorum device, which the rehearsal runs without. */
  readonly omittedQuorumDevice?: string
  /** Set if the lab has Ceph or Ceph storage, which the rehearsal runs without. */
  readonly omitsCeph?: true
  /** Set if hosts order certificates by ACME, which the rehearsal runs without. */
  readonly omitsAcme?: true
  /** Hosts whose bonds are replaced by plain ports. Absent if this was not checked. */
  readonly bonded?: readonly string[]
  readonly base: string | null
  readonly commit: string | null
  /** Keyed by host. */
  readonly images: Readonly<Record<string, RootfsImage>>
  /** If absent, the Proxmox VE nodes run Debian with test doubles. */
  readonly realNodes?: NodeImageSetup
  /** VMs with "create" that run as separate machines beside the real nodes. */
  readonly uncreatedVms?: readonly string[]
  /** The folder where deployed bases are cached. If absent, nothing is cached. */
  readonly baseCacheFolder?: string
  /** A folder that only this rehearsal uses. */
  readonly folder: string
  readonly cgroup: string
  /** Hosts to deploy last. */
  readonly deployLast: readonly string[]
  readonly faults: readonly RehearsalFault[]
  /** After the rollout, kill every node in turn instead of only the active one. */
  readonly eachNode: boolean
  /** Availability groups that are allowed to fall below their minimum during the rollout. */
  readonly acceptOutage: readonly string[]
  /** Keep the machines running after the report, until the process is stopped. */
  readonly keep: boolean
  /** The lab folder, which is used to locate the renderer registry. */
  readonly lab: string
  /** The command line that starts this quorate, without a subcommand. */
  readonly quorate: readonly string[]
}

export interface OmittedContainers {
  /** The hosts that have applications. */
  readonly hosts: readonly string[]
  /** The applications, and the user's items that need them. Only their files and folders are deployed. */
  readonly parts: readonly string[]
}

/** Receives progress messages while a rehearsal runs. */
export type RehearsalProgressListener = (
  message: { readonly kind: 'stage'; readonly text: string } | { readonly kind: 'event'; readonly event: DeployEvent },
) => void
