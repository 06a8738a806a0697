/** The options and dependencies of an upkeep run, and what they say about each host. */
import { runsProxmox, type Id, type Lab, type PerHost, type UpgradableProgram } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { StopConditions } from '../../hosts/stop.ts'
import type { GroupHealthCheck } from '../../engine/step/soak.ts'
import type { HostCommands } from '../../hosts/hosts.ts'
import type { CephCandidate } from '../../proxmox/ceph/report.ts'
import type { CephReading } from '../../proxmox/ceph/read-cluster.ts'
import type { Session } from '../../hosts/session.ts'

/** What it takes to drain a host and to bring it back, for an update or for maintenance. */
export interface DowntimeRequest extends HostCommands, StopConditions {
  readonly lab: Lab
  readonly target: LabRendering
  /** The command that errors say to run again, such as "maintenance end pve2". The default is "upkeep". */
  readonly command?: string
  readonly apply: boolean
  /** The hosts that are treated as down. */
  readonly without: readonly string[]
  readonly acceptOutage: readonly Id[]
  /** True if no person is supervising the run. */
  readonly unattended: boolean
  /** Absent if no node is a member of a Ceph cluster. */
  readonly ceph?: CephUpdateAccess
  /** The Debian release that each host runs. Each major version of Proxmox VE has its own. */
  readonly releases?: PerHost<number>
  /** The hosts that this run itself is running on. */
  readonly deployerHosts: readonly string[]
  readonly checkGroupHealth: GroupHealthCheck
  reportProgress(host: string, detail: string): void
}

export interface UpkeepRequest extends DowntimeRequest {
  readonly programs: readonly UpgradableProgram[]
  /** The hosts to update. Empty means all hosts. */
  readonly only: readonly string[]
  /** Starts a new rolling update, even if some hosts have not yet installed the packages of the previous one. */
  readonly fresh: boolean
  readonly postponeRestarts: boolean
  readonly powerSwitchTried: boolean
  readonly backupFirst: boolean
  /** Gives a kernel that failed to boot another trial boot. */
  readonly retryKernel?: boolean
  /** Returns a sentence for each unit of the lab that would not start if the host rebooted now. */
  findUnitObstacles(host: string): Promise<readonly string[]>
}

export interface CephUpdateAccess {
  readonly session: Session
  readonly nodes: readonly CephCandidate[]
  /** The nodes that run a daemon. Clients are not members. */
  readonly members: readonly string[]
  readonly firstReading: CephReading
  readonly acceptedChecks: readonly string[]
  /** True once the run has restarted all the daemons that it may. A node that still has outdated ones must not reboot. */
  readonly hasRestartedDaemons?: true
}

export function hostRunsProxmox({ lab }: DowntimeRequest, host: string): boolean {
  return runsProxmox(lab.hosts[host])
}

export function isAvailableNode(request: DowntimeRequest, node: string): boolean {
  return hostRunsProxmox(request, node) && !request.without.includes(node)
}

export function listAvailableNodes(request: DowntimeRequest): readonly string[] {
  return Object.keys(request.lab.hosts).filter((host) => isAvailableNode(request, host))
}

export function isSelectedForUpdate({ only }: UpkeepRequest, host: string): boolean {
  return only.length === 0 || only.includes(host)
}

export function isCephMember({ ceph }: DowntimeRequest, host: string): boolean {
  return ceph?.members.includes(host) === true
}

export function listReachableCephMembers({ ceph, without }: UpkeepRequest): readonly string[] {
  return ceph?.members.filter((host) => !without.includes(host)) ?? []
}
