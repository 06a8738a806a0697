/** The planner's inputs besides the two renderings. */
import type { Id, PerHost } from '../../../renderers/renderer.ts'
import type { PackagedUnits, UnitOrigins } from '../bundle/item-units.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import type { Step } from './rollout.ts'
import type { LeaseRenewal } from './steps/lease-renewals.ts'

export interface PlannerOptions {
  /**
   * Hosts that are changed last among steps of the same risk layer: the jump host and the host that quorate runs on.
   */
  readonly last: readonly string[]
  /** Hosts that are treated as failed. Nothing on them counts as up, and they are not changed. */
  readonly lost?: readonly string[]
  /** The guests in `lost` that are known to be stopped. They need no restart to get new settings. */
  readonly stoppedGuests?: readonly string[]
  /** The members that fail their probes before the first step. They are changed first within their groups. */
  readonly downMembers?: readonly Id[]
  /** Services whose manual task has already been done. */
  readonly completedManualServices?: readonly string[]
  /** Identifies each host's /etc/pve. Hosts with the same value share it. If absent, all hosts do. */
  readonly pmxcfsByHost?: PerHost<string>
  /** Hosts that exist even if the old rendering does not have them. */
  readonly existingHosts?: readonly string[]
  /** By path, the "key: value" lines that changing guest configurations have on the hosts. */
  readonly liveGuestSettings?: Readonly<Record<string, readonly string[]>>
  /** What each host has recorded about the units of custom items. Absent if the hosts were not asked. */
  readonly unitOrigins?: PerHost<UnitOrigins>
  /** Absent if the hosts were not asked. */
  readonly packagedUnits?: PerHost<PackagedUnits>
  /** Parts whose step has failed with the same files. Their steps run as late as possible. */
  readonly failedParts?: readonly string[]
  /** Guests whose creation an earlier run did not finish. Their steps run as late as possible. */
  readonly unfinishedGuests?: readonly string[]
  /** By host, the parts that wait for packages which other steps may make installable. Their steps run last. */
  readonly partsAwaitingPackages?: ReadonlyMap<string, readonly string[]>
  /** Groups that may fall below their minimum in this rollout. */
  readonly acceptOutage?: readonly Id[]
  /** Do not restart any guest; report the changes that wait for a restart instead. */
  readonly postponeRestarts?: boolean
  /** The guests that need a new DHCP lease. Unless a rollback names them, the planner finds them. */
  readonly leaseRenewals?: readonly LeaseRenewal[]
  /** For a rollback, the confirmed steps that it undoes. */
  readonly undoneSteps?: readonly Step[]
}

/**
 * The nodes through which quorate reaches guests, sorted. They are changed last, to keep that SSH route working as long
 * as possible.
 */
export function listJumpHosts(rendering: LabRendering): readonly string[] {
  return unique(Object.values(rendering.hosts).flatMap(({ way }) => way.via.slice(0, 1))).toSorted()
}

/** The machine that runs the deployment: its hostname and its addresses without prefix length. */
export interface DeployingMachineIdentity {
  readonly hostname: string
  readonly addresses: readonly string[]
}

type RoutedHost = Pick<HostConfigBundle, 'host' | 'way'>

/**
 * The lab's hosts on which quorate itself runs and, for a guest, its node. Interrupting them cuts quorate's own network
 * access. Sorted.
 */
export function findHostsRunningThisProcess(
  rendering: { readonly hosts: PerHost<RoutedHost> },
  machine: DeployingMachineIdentity,
): string[] {
  const isDeployer = ({ host, way }: RoutedHost) =>
    host === machine.hostname.split('.')[0] || way.addresses.some((address) => machine.addresses.includes(address))
  const matching = Object.values(rendering.hosts).filter(isDeployer)
  return unique(matching.flatMap(({ host, way }) => [host, ...way.via.slice(0, 1)])).toSorted()
}
