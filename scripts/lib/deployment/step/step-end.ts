/** How a step ended. */
import type { Exit } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import type { Reverted } from './take-back.ts'
import type { SharedFile } from './files/shared-files.ts'
import type { HaEnd } from './ha/disarm-ha.ts'

export type StepEnd =
  /** `generation`: the name under which its hosts keep what was there before. */
  (
    | { readonly kind: 'confirmed'; readonly generation: string; readonly shared?: readonly SharedFile[] }
    /** Nothing was put in place anywhere. */
    | {
        readonly kind: 'not-started'
        readonly code: FailureCode
        readonly why: string
        readonly faults: readonly string[]
        readonly exit: Exit
        readonly next: string
        /** Somebody else was at work on a file that all nodes share: the step can be carried out again. */
        readonly disturbed?: boolean
      }
    | {
        readonly kind: 'undone'
        readonly code: FailureCode
        readonly why: string
        /** Everything that was not well, one per probe and group. */
        readonly faults: readonly string[]
        /** When it was armed: ISO 8601. */
        readonly since: string
        /** By host, what is known. */
        readonly hosts: Readonly<Record<string, Reverted>>
        readonly disturbed?: boolean
      }
  ) & {
    /** What became of HA, where it was disarmed for the step. */
    readonly ha?: HaEnd
  }
