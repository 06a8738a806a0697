/** The state of a host, as an inspection finds it. */
import type { GuestChangeAwaitingRestart } from '../client/generation.ts'
import type { Id } from '../../../../renderers/shared/model/lab.ts'
import type { GuestRenames } from '../../bundle/guests/guest-renames.ts'
import type { UnitOrigins } from '../../bundle/item-units.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type { GuestFilesHeader, MissedDeployment } from '../client/guest-files.ts'
import type { StartedRelocation } from '../client/proxmox-guests.ts'
import type { HostStatusReply } from '../client/inspection.ts'
import type { MaintenanceRecord, GuestRecovery, RecordedGuests } from '../open-work/records.ts'
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { HealthCheckStatus } from './host-problems.ts'
import type { SshKeyFacts } from './ssh-key-record.ts'
import type { ReportedDestruction } from '../client/destructions.ts'

/** The facts of the hosts that answered an inspection, by host. */
export type LabFacts = ReadonlyMap<string, HostFacts>

export interface HostFacts {
  readonly host: string
  /** The host's root folder, which is "/" except on simulated hosts. */
  readonly root: string
  readonly clock: { readonly uptimeSeconds: number; readonly boot: string }
  readonly fence: number
  readonly lease: { readonly leftSeconds: number; readonly owner: string; readonly run: string } | null
  /** The host's last confirmed configuration, or null if there is none. */
  readonly manifest: HostConfigBundle | null
  /**
   * Set if guests have different names in the lab than in the host's manifest.json. `manifest` already uses the new
   * names.
   */
  readonly renames?: GuestRenames
  readonly deployed: DeployedCommitRecord | null
  /** For a guest: the last deployment that passed over it while it was stopped. Absent once it has caught up. */
  readonly missed?: MissedDeployment
  /** The record that a failed run left on the host, if any (see engine/after-failure/). */
  readonly failedRunRecord?: string
  /** See open-work/left-out-record.ts. */
  readonly leftOutRecord?: string
  readonly generations: readonly HostConfigGeneration[]
  readonly freeKib: number
  /** The content of /etc/debian_version, such as "13.2". Empty if there is none. */
  readonly debian: string
  /** The Proxmox VE web interface has a pending network change, which would overwrite ours at the next reboot. */
  readonly hasPendingNetworkChange: boolean
  /** Set if PID 1 is not systemd, so that no rollback timer can run. */
  readonly withoutSystemd?: true
  /** Set for a guest that has the units of proxmox/guests/address-wait.ts. */
  readonly waitsForAddresses?: true
  readonly ha: HostStatusReply['ha']['state']
  /** HA is armed and its version supports disarming. */
  readonly canDisarm: boolean
  /** Set if HA was disarmed for a step. This host re-arms it after `leftSeconds`. */
  readonly rearm?: { readonly step: string; readonly leftSeconds: number }
  /** Null for a host without Proxmox VE. */
  readonly pve: PveNodeClusterFacts | null
  /** The major version of Proxmox VE. Absent if the host does not report one. */
  readonly pveVersion?: number
  /** Set if ha/groups.cfg has a group. Reported only with `pveVersion`. */
  readonly hasHaGroups?: true
  /** The clusters that the node has left, and whose secrets it still has. Identified like `pve.cluster`. */
  readonly leftClusters?: readonly string[]
  /** Proxmox VE's own firewall may be enabled. Absent if it is off. */
  readonly hasPveFirewall?: true
  /** Absent unless the host has Ceph daemons or /etc/pve/ceph.conf. The `ceph` program alone does not count. */
  readonly ceph?: LocalCephFacts
  readonly managed: readonly ManagedFileStatus[]
  /** The configuration changes that take effect at the next start of the guests that the node manages. */
  readonly pendingGuestChanges?: readonly GuestChangeAwaitingRestart[]
  /** The files and units whose change the host has not booted with yet. */
  readonly nextBoot?: readonly string[]
  /** Problems that need an administrator, one sentence each. */
  readonly troubles?: readonly string[]
  /** Absent if the health check is not installed. */
  readonly healthCheck?: HealthCheckStatus
  /** The user's essential files that did not exist before quorate wrote them. Absent if none is recorded. */
  readonly createdFiles?: readonly string[]
  /** A long-running command that is not part of a step is in progress. */
  readonly isBusy?: boolean
  /** An update was started on the host and is not finished. */
  readonly isUpkeepOpen?: true
  /** The guests in the records behind `isUpkeepOpen` and `hasStoppedGuests`. */
  readonly recordedGuests?: Readonly<Partial<Record<'update' | 'stopped-guests', RecordedGuests>>>
  /** The OSDs on which an update has set noout, and has not removed the flag. Absent if there are none. */
  readonly upkeepNoout?: readonly string[]
  /** A shutdown of the lab has begun since the node booted, and has not been undone. */
  readonly isShuttingDown?: true
  /** This host's copy of the record of a node's maintenance. `findMaintenance` says whether it counts. */
  readonly maintenance?: MaintenanceRecord
  /** The apt source files that must change to match the lab's repository. Absent if there are none. */
  readonly repositoryFiles?: readonly string[]
  /** A Proxmox source is already set to a later Debian release, so the sources are left alone. */
  readonly hasNewerRepository?: true
  /** The state of the requested files, by path. */
  readonly paths: Readonly<Record<string, InspectedPathState>>
  /** The requested file contents by path, one character per byte. Empty if the file does not exist. */
  readonly texts: Readonly<Record<string, string>>
  /** The state of the folders that the lab describes, by path. Absent if there are none. */
  readonly folders?: Readonly<Record<string, Omit<HostStatusReply['managed-folder'][number], 'path'>>>
  /** The units that would still be defined without their managed files. Absent if there are none. */
  readonly packagedUnits?: readonly string[]
  /** Required paths that do not exist. */
  readonly missing: readonly string[]
  /**
   * Packages that a deployment would install but that are not in the host's current package lists. Absent if there are
   * none.
   */
  readonly unavailable?: readonly string[]
  /** Set if a package installation was started and did not finish. */
  readonly halfInstalled?: true
  /** Set if the last attempt to install packages failed or was refused. */
  readonly hasFailedInstallation?: true
  /** Units from packages that quorate installed and that no step has enabled yet. Absent if there are none. */
  readonly heldBack?: readonly string[]
  /** What the host has recorded about the units of custom items. Absent if there is no record. */
  readonly unitOrigins?: UnitOrigins
  /** What starts the requested units at boot. Absent if all of them clearly start. */
  readonly units?: UnitGraph
  /** The serial number in each live file, by path. 0 if the file has none. */
  readonly serials: Readonly<Record<string, number>>
  /** The requested key pairs that exist on the host. */
  readonly keys: Readonly<Record<Id, KeyPairGeneratedOnHost>>
  /** What a node knows about the requested guests. Absent if none were requested. */
  readonly guests?: readonly GuestCreationStatus[]
  /** The VMIDs of the guests that this node is creating right now. Absent if there are none. */
  readonly runningCreations?: readonly number[]
  /** Absent if there are none in the node's cluster. */
  readonly relocations?: readonly StartedRelocation[]
  /** Absent if there are none in the node's cluster. */
  readonly recoveries?: readonly GuestRecovery[]
  /** Absent if there are none in the node's cluster. */
  readonly destructions?: readonly ReportedDestruction[]
  /** Absent if there are none in the node's cluster. */
  readonly guestFiles?: readonly GuestFilesHeader[]
  /** Absent if no SSH key has been revoked, and every account with keys exists. */
  readonly sshKeys?: SshKeyFacts
  /** Set if a run has shut down guests for the restart of their storage server, and has not started them again. */
  readonly hasStoppedGuests?: true
  /**
   * Set for a guest that does not exist or is only partly created. It is created before the first step that writes to
   * it.
   */
  readonly isUncreated?: true
}

export interface LocalCephFacts {
  /** The daemons that have data on the host, such as "mon.pve1" and "osd.3". Empty on a client. */
  readonly daemons: readonly string[]
  /** The public and cluster subnets in ceph.conf. */
  readonly subnets: readonly string[]
}

/** A key pair that was generated on the host that uses it. */
export interface KeyPairGeneratedOnHost {
  /** SHA-256 of the private key file. */
  readonly hash: string
  /** PKCS#1 DER in base64. */
  readonly publicHalf: string
}

/** Which commit a host is at. */
export interface DeployedCommitRecord {
  readonly commit: string | null
  /** If `commit` is null: the last commit that was completely deployed to the host. Older releases do not write it. */
  readonly lastCommit?: string
  /** The last commits that the host has had and that the history of its commit lacks, oldest first. Absent if none. */
  readonly undone?: readonly UndoneCommit[]
  readonly rollout: string
  /** ISO 8601. */
  readonly at: string
}

/** A commit that a deployment has replaced without containing it, as a rollback does. */
export interface UndoneCommit {
  readonly commit: string
  /** The commit of that deployment. */
  readonly by: string
}

export type ConfigGenerationState = HostStatusReply['generation'][number]['state']

export interface HostConfigGeneration {
  readonly name: string
  readonly state: ConfigGenerationState
  /** Seconds until its rollback timer fires, or 0 if no timer can fire. */
  readonly timerSeconds: number
  /** What failed in the last rollback attempt, and whether the host retries automatically. Absent if nothing failed. */
  readonly rollbackFailure?: { readonly what: string; readonly willRetry: boolean }
}

/** A file that quorate wrote. */
export interface ManagedFileStatus {
  readonly path: string
  readonly mode: string
  readonly owner: string
  readonly store: string
  readonly renderHash: string
  /**
   * yes: unchanged. pending: as an unfinished step left it. edited: the content differs. mode: the mode or owner
   * differs. missing: removed.
   */
  readonly intact: 'yes' | 'pending' | 'edited' | 'mode' | 'missing'
  /** Set for an intact co-managed file in which other entries have changed since quorate last wrote or recorded it. */
  readonly hasOtherEdits?: true
}

/** `content` is the SHA-256 of the file. "other" means that the path is not a regular file. */
export type InspectedPathState =
  | { readonly kind: 'absent' | 'other'; readonly linkTarget?: string }
  | {
      readonly kind: 'file'
      readonly content: string
      readonly mode: string
      readonly owner: string
      /** The numbers of `owner`, such as "1000:1000". Absent for root. */
      readonly ownerIds?: string
      /** Set for an unmanaged configuration file that is still as its package installed it. */
      readonly isPackaged?: true
    }

export interface UnitGraph {
  readonly states: Readonly<Record<string, HostStatusReply['unit'][number]['state']>>
  readonly parents: HostStatusReply['unit-parent']
}

/** What a node knows about a guest that quorate creates if it does not exist. */
export interface GuestCreationStatus {
  readonly vmid: number
  /**
   * The recorded state, or null if there is no record.
   * - making: creation began, and the guest has not been started yet or was unreachable.
   * - made: the guest has been started.
   * - stopped: a run rolled back everything that it deployed to the guest.
   * - released: the guest has left the lab.
   */
  readonly recordedState: 'making' | 'made' | 'stopped' | 'released' | null
  /** The name under which the guest's creation was recorded. */
  readonly recordedName: string | null
  /**
   * The guest's current node, tool, name and lock in Proxmox VE. Each is null if the guest does not exist or has no
   * such value.
   */
  readonly node: string | null
  readonly tool: 'pct' | 'qm' | null
  readonly name: string | null
  readonly lock: string | null
  /** Set if the guest has the UUID or a MAC address that the last deployment recorded for its VMID. */
  readonly hasRecordedIdentifier?: true
  /** Whether this node is creating the guest right now. */
  readonly isCreating: boolean
  /** Set if this node's last attempt failed, which may be before anything was recorded. */
  readonly hasCreationFailed?: true
  /** Set if this node has created the guest for quorate, which is never so for an imported guest. */
  readonly wasCreatedHere?: true
}

export interface PveNodeClusterFacts {
  /** Whether /etc/pve is mounted, which requires pve-cluster.service. */
  readonly isMounted: boolean
  /** An ID that all members of one cluster share and no other node has. Null for a standalone node. */
  readonly cluster: string | null
  /** The nodes listed in this node's corosync.conf. */
  readonly nodes: readonly string[]
  /** The number of guests on each node, according to this node's /etc/pve. */
  readonly guests: PerHost<number>
  /** SHA-256 of corosync.conf after quorate last joined a node. Null if quorate never did. */
  readonly confHashAfterJoin: string | null
  /**
   * The status of the last "pvecm create" or "pvecm add" that quorate started on the node. Its exit code once it has
   * finished.
   */
  readonly pvecmStatus: PvecmCommandStatus
}

/** "broken" means that the command started but is no longer running and left no exit code. */
export type PvecmCommandStatus = 'none' | 'running' | 'broken' | number
