/** How a deployment ended, per host and per step: never guessed. */
import type { LabEffect } from '../../../renderers/renderer.ts'
import type { Snippet } from '../../../renderers/renderer.ts'
import type { Commit } from '../bundle/revisions/git.ts'
import type { Exit, Failure } from '../failure.ts'
import type { Adopted } from './state/adopted.ts'
import type { Edit } from './state/edits.ts'

/** Why a run ends before it is through. */
export interface Ending {
  readonly failure: Failure
  readonly exit: Exit
}

export interface Outcome {
  /** Only of a run that does not apply. Absent if there is none. */
  readonly effects?: readonly LabEffect[]
  readonly format: 1
  readonly lab: string
  /** The rollout's digest; null where none was carried out. */
  readonly rollout: string | null
  readonly commit: string | null
  readonly exit: Exit
  readonly hosts: Readonly<Record<string, HostOutcome>>
  readonly steps: readonly StepOutcome[]
  /** Why it did not go through; null where it did. */
  readonly failure: Failure | null
  /**
   * The files of the steps that failed, "host:path", where all was taken back: a commit that changes some of each step is deployed like any other. Absent
   * where every other commit is held.
   */
  readonly failedFiles?: readonly string[]
  /** Where to read on, after a step was taken back: "pve2: journalctl -u keepalived --since …". Absent where there is nothing. */
  readonly logs?: readonly string[]
  /** Files that were on the hosts before quorate, and that stay as they are. Absent where there is none. */
  readonly adopted?: readonly Adopted[]
  /** Files that are no longer the lab's and stay as they are, for their hosts may need them. Absent where there is none. */
  readonly left?: readonly Pick<Adopted, 'host' | 'path'>[]
  /** Packages that hosts lack, or that this run has installed there. Absent where there is none. */
  readonly packages?: readonly PackagesOutcome[]
  /** What stands in the way on the hosts, and is not ours to overwrite. Absent where nothing does. */
  readonly edits?: readonly Edit[]
  /** Connections and flows that a firewall drops, and that did not stop the run. Absent if there are none. */
  readonly warnings?: readonly string[]
  /** Lines to paste that fix the failure or a warning. Absent if there are none. */
  readonly snippets?: readonly Snippet[]
  /** Why no host was contacted: the deployment before is not over. Absent otherwise. */
  readonly held?: Held
}

/** A deployment that has not ended with all hosts at its commit, and what another one would carry along. */
export interface Held {
  /** The commit whose deployment it was. */
  readonly unfinished: string
  /** The commit that all hosts were last brought to; null where none is known. */
  readonly deployed: string | null
  /** The commits since that touch the lab: the newest first; empty where no deployed one is known. */
  readonly carries: readonly Commit[]
}

export interface HostOutcome {
  readonly outcome: 'unchanged' | 'applied' | 'reverted' | 'unknown'
  /** What is known, in a sentence. */
  readonly detail: string
  /** Steps that would write on it and were not begun; absent where there is none. */
  readonly notBegun?: readonly number[]
  /** It lacks something that no step of this run would have brought: `detail` says what. Absent where nothing is known to be missing. */
  readonly behind?: true
}

export interface PackagesOutcome {
  readonly host: string
  /** lacking: a run that applies installs them. */
  readonly state: 'lacking' | 'installed'
  readonly packages: readonly string[]
  /** Units that came with them and are stopped and disabled, because no step that brings their files went through. Absent where there is none. */
  readonly off?: readonly string[]
}

export interface StepOutcome {
  readonly id: number
  readonly outcome: 'confirmed' | 'reverted' | 'unknown' | 'not-started' | 'nothing-to-do'
  readonly detail: string
  /** Everything that was not well, one per probe and group; absent where nothing was. `detail` says what is behind it. */
  readonly faults?: readonly string[]
  /** HA was disarmed for this step, and what became of it. Absent where it was left alone. */
  readonly ha?: 'armed-again' | 'disarmed'
}
