/**
 * The result of a deployment, per host and per step. A result that is not known is reported as unknown, never guessed.
 */
import type { LabEffect } from '../../../renderers/renderer.ts'
import type { ConfigSnippet } from '../../../renderers/renderer.ts'
import type { CommitSummary } from '../bundle/revisions/git.ts'
import type { ExitCode, Failure } from '../failure.ts'
import type { DurationEstimate } from '../rollout/typical-times.ts'
import type { DestroyedGuest, OperationDescription, OperationRecord } from '../hosts/operations/operation.ts'
import type { StoppedGuestStatus } from '../proxmox/guests/pending-changes.ts'
import type { AdoptedExistingFile } from '../hosts/state/adopted.ts'
import type { ManualFileEditDiff } from '../hosts/state/manual-edits.ts'

/** Why a run ended early. */
export interface RunFailure {
  readonly failure: Failure
  readonly exit: ExitCode
}

export interface DeployOutcome {
  /** The effects of the change on the lab. Set only in a dry run, and absent if there are none. */
  readonly effects?: readonly LabEffect[]
  readonly format: 1
  readonly lab: string
  /** The rollout's digest, or null if no rollout was run. */
  readonly rollout: string | null
  readonly commit: string | null
  readonly exit: ExitCode
  readonly hosts: Readonly<Record<string, HostDeployOutcome>>
  readonly steps: readonly RolloutStepOutcome[]
  /** The changes outside the steps, in the order in which they run. Absent if there are none. */
  readonly operations?: readonly OperationOutcome[]
  /** The guests that this run has destroyed, by name. They are not among `hosts`. Absent if there are none. */
  readonly destroyed?: Readonly<Record<string, DestroyedGuest>>
  /** How long the steps and operations would take. Set only in a dry run that has a rollout. */
  readonly estimate?: DurationEstimate
  /** Null on success. */
  readonly failure: Failure | null
  /** Every reason for which the checks refused the run. The first is `failure`. Absent if there are none. */
  readonly refusals?: readonly (Failure & { readonly exit: ExitCode })[]
  /** What a dry run or a refused run could not check. Absent if there is nothing. */
  readonly unchecked?: readonly string[]
  /**
   * The files of the failed steps, as "host:path". Set if the hosts have recorded these steps. A later commit is held
   * only if it would repeat one of them unchanged.
   */
  readonly failedFiles?: readonly string[]
  /**
   * Commands that show the relevant logs after a rollback, such as "pve2: journalctl -u keepalived --since …". Absent
   * if there are none.
   */
  readonly logs?: readonly string[]
  /** The last lines of the containers that have failed, read before the rollback. Absent if there are none. */
  readonly containerLogs?: readonly ContainerLog[]
  /** What updates do with the data of applications, or have done. Absent if there is nothing to say. */
  readonly applicationData?: readonly ApplicationDataOutcome[]
  /** Files that existed before quorate managed them and were adopted unchanged. Absent if there are none. */
  readonly adopted?: readonly AdoptedExistingFile[]
  /**
   * Files that quorate no longer manages but leaves in place, because the host may need them. Absent if there are none.
   */
  readonly left?: readonly {
    readonly host: string
    readonly path: string
    /** Set for a user's file that is still in effect: the shell command that removes it. */
    readonly command?: string
  }[]
  /** The guests that were passed over because they are stopped, with their pending changes. Absent if there are none. */
  readonly stoppedGuests?: Readonly<Record<string, StoppedGuestStatus>>
  /** Packages that hosts lack or that this run installed. Absent if there are none. */
  readonly packages?: readonly HostPackageInstallOutcome[]
  /** By host, the units that were made to start at boot outside of a step, or would be in a dry run. */
  readonly repairedUnits?: Readonly<Record<string, readonly string[]>>
  /**
   * Manual changes on the hosts that block the deployment, because quorate may not overwrite them. Absent if there are
   * none.
   */
  readonly edits?: readonly ManualFileEditDiff[]
  /** What needs attention, but did not stop the run. Absent if there are none. */
  readonly warnings?: readonly string[]
  /** Lines to paste that fix the failure or a warning. Absent if there are none. */
  readonly snippets?: readonly ConfigSnippet[]
  /** Set if the run was refused because it would repeat a failed step. */
  readonly held?: UnfinishedDeployment
  /** What does not work at the end of the run, also after any rollback. `exit` is then 4. Absent if there is nothing. */
  readonly broken?: readonly Breakage[]
  /** The applications that keep their previous version. Absent if there are none. */
  readonly leftOut?: readonly LeftOutApplication[]
  /** Set if nothing but `leftOut` has gone wrong. */
  readonly isOtherwiseDeployed?: true
}

/** A failed task or application leaves the other files deployed, and must not hold back the commit that fixes it. */
export function countsAsDeployed({ exit, failure, isOtherwiseDeployed }: DeployOutcome): boolean {
  return exit === 0 || failure?.code === 'task-failed' || isOtherwiseDeployed === true
}

export interface LeftOutApplication extends Pick<Failure, 'code' | 'what' | 'next'> {
  readonly application: string
  readonly host: string
  /** See `HeldApplication`. */
  readonly reason: 'failed' | 'failed-before' | 'held'
  /** The commits that have made the change, newest first. Absent if they are not known. */
  readonly revert?: readonly CommitSummary[]
  /** What is left out because it depends on the change. Absent if there is nothing. */
  readonly dependants?: readonly { readonly part: string; readonly host: string }[]
}

export interface ApplicationDataOutcome {
  readonly host: string
  readonly application: string
  /** The contract describes each. */
  readonly state: 'planned' | 'saved' | 'restored' | 'untouched' | 'not-saved' | 'unfinished' | 'unknown'
  /** All of this entry in words. */
  readonly lines: readonly string[]
  /** The size of the copy. */
  readonly kib?: number
  /** The writable data that is neither copied nor restored, each with the reason. */
  readonly unsaved?: readonly string[]
  /** After a rollback, the ID under which the host has the attempt. */
  readonly copy?: string
  /** The folders with the data of the failed attempt. */
  readonly failedAttempt?: readonly string[]
  /** The ID of a copy that was made under the version to which the failed update went. */
  readonly earlierCopy?: string
  /** Set if an earlier run has started the update. */
  readonly isEarlier?: true
}

export interface ContainerLog {
  readonly host: string
  readonly application: string
  /** The name in the Compose file. */
  readonly service: string
  /** Masked, shortened, and without control characters. */
  readonly lines: readonly string[]
}

/**
 * A proxy's backend without a working server, a guest that does not answer at the lab's address, an offline storage, or
 * a part whose probe fails.
 */
export interface Breakage {
  readonly kind: 'backend' | 'guest' | 'storage' | 'probe'
  readonly name: string
  /** For a backend, the service of its proxy. */
  readonly service?: string
  /** The hosts on which it is broken, or the guest itself. */
  readonly hosts: readonly string[]
  /** "unknown" if the host could not be asked, or has no result. */
  readonly state: 'down' | 'unknown'
  /** Set for what has never worked, such as a new backup storage. It is no reason to roll back. */
  readonly isNew?: true
  readonly what: string
  readonly next: string
}

/** A deployment that did not bring all hosts to its commit, and the commits that the next deployment would include. */
export interface UnfinishedDeployment {
  /** The commit whose step failed. */
  readonly unfinished: string
  /** The commit that was last deployed to all hosts, or null if unknown. */
  readonly deployed: string | null
  /** The commits after `deployed` that change the lab, newest first. Empty if `deployed` is null. */
  readonly carries: readonly CommitSummary[]
}

export interface HostDeployOutcome {
  readonly outcome: 'unchanged' | 'applied' | 'reverted' | 'unknown'
  /** One sentence about the host's known state. */
  readonly detail: string
  /** Steps that would write to the host but were not started. Absent if there are none. */
  readonly notBegun?: readonly number[]
  /**
   * Set if the host is known to be out of date in a way that no step of this run would have fixed. `detail` says what
   * is missing.
   */
  readonly behind?: true
  /** Set if a step on its node, or the restart of its storage server, has rebooted the guest. */
  readonly rebooted?: true
  /** Set if a change to the guest is not in effect, because it waits for a reboot or its step was not started. */
  readonly heldBack?: true
  /** Set if the host was skipped, because it is down for the maintenance of a node. */
  readonly inMaintenance?: true
}

export interface HostPackageInstallOutcome {
  readonly host: string
  /** "lacking" packages are installed by the next run with --apply. */
  readonly state: 'lacking' | 'installed'
  readonly packages: readonly string[]
  /**
   * Units from these packages that remain stopped and disabled, because no step that deploys their files succeeded.
   * Absent if there are none.
   */
  readonly off?: readonly string[]
  /** The packages that the host still needs, if only some were installed. Absent if there are none. */
  readonly missing?: readonly string[]
}

export interface RolloutStepOutcome {
  readonly id: number
  readonly outcome: 'confirmed' | 'reverted' | 'unknown' | 'not-started' | 'nothing-to-do'
  readonly detail: string
  /** All failures, one per probe and group. `detail` gives their cause. Absent if there were none. */
  readonly faults?: readonly string[]
  /** The final HA state, if HA was disarmed for this step. */
  readonly ha?: 'armed-again' | 'disarmed'
}

export interface OperationOutcome extends Pick<
  OperationDescription,
  'kind' | 'subject' | 'title' | 'when' | 'steps' | 'needs' | 'interrupts'
> {
  readonly id: string
  readonly outcome: OperationRecord['status']
  /** The hosts whose row mentions it. Absent if there are none. */
  readonly hosts?: readonly string[]
  /** What it did, in words. Only if it is done. */
  readonly result?: string
  /** Set if confirmed steps are not rolled back once this operation has begun to change the hosts. */
  readonly pointOfNoReturn?: true
  /** Set for bookkeeping. */
  readonly routine?: true
}
