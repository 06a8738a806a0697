/** The options and dependencies of a deployment. */
import type { GuestCreationPlan, Id, PerHost, Renderer } from '../../../renderers/renderer.ts'
import type { SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { LabRendering, SshRoute } from '../bundle/rendering.ts'
import type { Checkout } from '../bundle/revisions/checkout.ts'
import type { CheckedOutBranch } from '../bundle/revisions/main-branch.ts'
import type { Clock } from '../clock.ts'
import type { DeployEventListener } from '../hosts/event.ts'
import type { UnfinishedDeployment } from './outcome.ts'
import type { DecryptedSopsSecrets } from '../secrets/sources.ts'
import type { SshHostConnector } from '../ssh/remote.ts'
import type { HostSelection } from '../hosts/host-selection.ts'
import type { LeaseRequest } from '../hosts/lease/with-lease.ts'
import type { LabInspection } from '../hosts/state/survey.ts'

/** Once the run has to stop, no step starts, not even to roll back earlier steps. */
export interface DeployRequest extends HostSelection, LeaseRequest {
  readonly renderers: readonly Renderer[]
  /** Null if the secrets cannot be read, which is allowed only in a dry run. */
  readonly secrets: (SecretValueProvider & Partial<Pick<DecryptedSopsSecrets, 'allValues'>>) | null
  /** The commit that the target was rendered from, if any. */
  readonly commit: string | null
  /** If false, this is a dry run that writes nothing on any host. */
  readonly apply: boolean
  /** Hosts to treat as lost. A run may leave out more, so its code asks `left-out.ts`. */
  readonly without: readonly string[]
  /** Allows overwriting files that existed before quorate managed them. */
  readonly adopt: boolean
  /** Manually edited files that may be overwritten, as "host:path". */
  readonly override: readonly string[]
  readonly acceptOutage: readonly Id[]
  /** What `acceptOutage` may name besides the groups that the hosts report. Absent if its values are not checked. */
  readonly outageNames?: readonly Id[]
  /** The names of Ceph's health checks that do not stop this run. */
  readonly acceptCephCheck?: readonly string[]
  /**
   * The data losses that the user accepts, such as "backups@110", "storage@tank" or "settings@pve4". Rehearsals use
   * "all".
   */
  readonly acceptLoss?: readonly string[] | 'all'
  /**
   * Do not restart guests, and report the changes that wait for a restart. By default a guest is restarted if a change
   * requires it.
   */
  readonly postponeRestarts?: boolean
  /**
   * Migrate and rename guests in Proxmox VE to match the lab. Absent for rehearsal hosts, whose guests cannot migrate.
   */
  readonly relocatesGuests?: boolean
  /** Where the commit comes from. Absent for disposable hosts, whose guests are never destroyed. */
  readonly commitSource?: {
    /** False if --at names another commit than the checked-out one. */
    readonly isHead: boolean
    readonly branch: CheckedOutBranch | null
  }
  /** The hosts that --cells names. If there are any, `target` has only the hosts of their cells. */
  readonly cells?: readonly string[]
  /** Guests whose disks change are backed up before the first step. */
  readonly backupFirst?: boolean
  /** Guests that are created empty even if they are lost, or may have backups. */
  readonly createEmpty?: readonly string[]
  /** The commit that last reached all hosts, as far as this clone knows. */
  readonly deployedCommit?: string | null
  /** The VMIDs of the guests in the commit that last reached all hosts. */
  readonly deployedVmids?: readonly number[]
  /** The VMIDs of guests that have yet to be restored, besides those that the cluster has recorded. */
  readonly unrestoredVmids?: readonly number[]
  /** Set if the caller deploys twice when a destroyed guest can only be restored after the steps. */
  readonly canDeferReturns?: boolean
  /** Key pairs, generated on the hosts, that are allowed to differ from the ones last deployed. */
  readonly acceptKey: readonly Id[]
  /** After a failure, keep the earlier steps instead of rolling them back. */
  readonly keep: boolean
  /**
   * A node that will be removed from the cluster just before this deployment, but that the other nodes still count as a
   * member. For dry runs only.
   */
  readonly removedNode?: string
  /**
   * A replacement server that will get the quorum device's certificates from the other nodes. The node in `removedNode` is
   * also assumed to get them.
   */
  readonly replacementNode?: string
  /** The command that runs this deployment, if it is not `deploy`. Advice omits the options that it lacks. */
  readonly outerCommand?: 'restore' | 'rebuild' | 'replace'
  /** Why that command has added hosts to `without`. The others there were named by the user. */
  readonly skipReasons?: PerHost<string>
  /** The digest of the reviewed rollout. Any other rollout is refused. Null if there was no review. */
  readonly reviewed: string | null
  /** The hosts' SSH routes before this deployment. Needed if an address is about to change. */
  readonly previousRoutes?: PerHost<SshRoute>
  /** For each guest with "destroy", the pools that it was a member of before this deployment. */
  readonly previousPools?: PerHost<readonly string[]>
  /** The guests' plans in the commits that may have been deployed before. */
  readonly previousGuests?: readonly GuestCreationPlan[]
  /**
   * Hosts that had managed files before this deployment. A guest whose last file is removed must be contacted once
   * more.
   */
  readonly hostsWithManagedFiles?: readonly string[]
  /**
   * Corrects the fields that come from git, with the hosts' records. The run must let its errors through, because the
   * caller starts again if other hosts have to be inspected.
   */
  confirmPreviousLab?(
    inspection: LabInspection,
  ): Promise<Pick<DeployRequest, 'previousRoutes' | 'deployedCommit' | 'deployedVmids'>>
  /** Hosts that are deployed last. */
  readonly deployLast: readonly string[]
  /** The hosts in `deployLast` that this process runs on or connects through. */
  readonly deployerHosts?: readonly string[]
  readonly connect: SshHostConnector
  readonly clock: Clock
  readonly report: DeployEventListener
  /**
   * Set if the commit is held should it repeat a failed step. `rendering` is the whole lab, as `checkout` would
   * render it. Absent if the user chose the revision explicitly.
   */
  readonly hold?: Omit<UnfinishedDeployment, 'unfinished'> & { readonly rendering: LabRendering }
  /** Applications that have failed with the same files are not left out. Set if the user chose the revision. */
  readonly retriesApplications?: boolean
  /** Relates the hosts' commits to `commit`. Absent outside a repository. */
  readonly checkout?: Checkout
  /** The hosts that may be rolled back from a newer commit, as --at allows. By default, there are none. */
  readonly mayRollBack?: readonly string[] | 'all'
  /** Called before the first write to a host. Not called if nothing has to be written. */
  onFirstWrite?(): Promise<void>
}

export function mayRollBackHost({ mayRollBack = [] }: Pick<DeployRequest, 'mayRollBack'>, host: string): boolean {
  return mayRollBack === 'all' || mayRollBack.includes(host)
}

/** The strictest options: deploy to all hosts, accept no outage and overwrite no unmanaged or edited file. */
export const defaultDeployOptions = {
  only: [],
  without: [],
  adopt: false,
  override: [],
  acceptOutage: [],
  acceptKey: [],
  keep: false,
  reviewed: null,
} as const satisfies Partial<DeployRequest>
