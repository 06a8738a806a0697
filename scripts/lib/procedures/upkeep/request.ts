/** The options and dependencies of an upkeep run. */
import type { Id, Lab, PerHost, UpgradableProgram } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { StopConditions } from '../../hosts/stop.ts'
import type { CephUpdateAccess } from './ceph-access.ts'
import type { GroupHealthCheck } from '../../engine/step/group-health-check.ts'
import type { HostCommands } from '../../hosts/hosts.ts'

/** What it takes to drain a host and to bring it back, for an update or for maintenance. */
export interface HostDowntimeRequest extends HostCommands, StopConditions {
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

export interface RollingUpdateRequest extends HostDowntimeRequest {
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
