/** The applications that a run leaves as they are, while it deploys the rest of the lab. */
import { applicationPartId } from '../../../renderers/shared/model/application.ts'
import type { CommitSummary } from '../bundle/revisions/git.ts'
import type { Failure } from '../failure.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import type { PartOnHost } from '../rollout/ordering/folder-providers.ts'

export interface HeldApplication extends PartOnHost {
  readonly name: string
  /**
   * - failed: its step was rolled back in this run.
   * - failed-before: that happened in an earlier run, with the same files.
   * - held: its step cannot start, which each run judges again.
   */
  readonly reason: 'failed' | 'failed-before' | 'held'
  readonly failure: Failure
}

export interface ApplicationProgress {
  /** By `formatPartOnHost`. */
  readonly heldApplications: Map<string, HeldApplication>
  /** The other parts that are left as they are because of those, each with the key of its application. */
  readonly heldDependants: Map<string, PartOnHost & { readonly cause: string }>
  /** The deployed files and folders of the parts that the latest plan has left out, as "host:path". */
  heldFiles?: ReadonlySet<string>
  /** By the key of a held application. Known after the last step. */
  readonly commitsToRevert: Map<string, readonly CommitSummary[]>
  /** By host, the record of held applications that this run has stored there. */
  readonly leftOutRecords: Map<string, string>
  /** The applications whose host has said that an image changes, which the lab does not always show. */
  readonly imageUpdates: Set<string>
}

interface Run {
  readonly progress: ApplicationProgress
}

export function createApplicationProgress(): ApplicationProgress {
  return {
    heldApplications: new Map(),
    heldDependants: new Map(),
    commitsToRevert: new Map(),
    leftOutRecords: new Map(),
    imageUpdates: new Set(),
  }
}

export function formatPartOnHost({ part, host }: PartOnHost): string {
  return `${part}@${host}`
}

/**
 * Leaves the application out of the run, with whatever depends on its change. Call it while the run is planned, or in an
 * operation before the application's step. `failure.what` names the application and the host. The first failure counts.
 */
export function holdApplication({ progress }: Run, host: string, name: string, failure: Failure): void {
  const held = { host, part: applicationPartId(name), name, reason: 'held', failure } as const
  progress.heldApplications.getOrInsert(formatPartOnHost(held), held)
}

export function isApplicationHeld({ progress }: Run, host: string, name: string): boolean {
  return isPartHeld(progress, { host, part: applicationPartId(name) })
}

export function isPartHeld({ heldApplications, heldDependants }: ApplicationProgress, part: PartOnHost): boolean {
  return heldApplications.has(formatPartOnHost(part)) || heldDependants.has(formatPartOnHost(part))
}

export function listHeldParts({ heldApplications, heldDependants }: ApplicationProgress): readonly PartOnHost[] {
  return [...heldApplications.values(), ...heldDependants.values()]
}

/** Whether the run has to load the code that leaves applications out. */
export function mayLeaveOutApplications({ progress }: Run, facts: LabFacts): boolean {
  const isKnown = progress.heldApplications.size + progress.leftOutRecords.size > 0
  return isKnown || facts.values().some(({ leftOutRecord }) => leftOutRecord !== undefined)
}

/** Once the application's step is confirmed, no rollback undoes it. */
export function noteImageUpdate({ progress }: Run, host: string, name: string): void {
  progress.imageUpdates.add(formatPartOnHost({ host, part: applicationPartId(name) }))
}
