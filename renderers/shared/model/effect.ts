/** What a change sets off on a host. */
import type { Id } from './lab.ts'

/** What a unit is told, or what is run, on the host. `run` is an argument vector, never a shell line. */
export type Act =
  | { readonly unit: string; readonly do: 'enable' | 'start' | 'reload' | 'restart' | 'stop' | 'disable' }
  | { readonly run: readonly string[] }

/** What a change sets off. */
export interface Effect {
  readonly acts: readonly Act[]
  /** Members and provided ids that are away meanwhile; what needs them is found by the planner. */
  readonly interrupts: readonly Id[]
  /** The longest the interruption may last. */
  readonly maxSeconds: number
  /** Absent where it starts no guest anew. */
  readonly restarts?: Restart
  /** Absent if no guest's addresses change. */
  readonly readdresses?: AddressChange
}

/** The IP addresses that a guest gets and loses when its node changes its NICs. */
export interface AddressChange {
  readonly guest: string
  readonly gains: readonly string[]
  readonly loses: readonly string[]
}

/** A guest that is started anew, because what changed holds only from its next start on. All that it runs is away meanwhile. */
export interface Restart {
  readonly guest: string
  /** What holds only then: "features, memory". */
  readonly brings: string
  /** What a person types for the same: "pct reboot 110". */
  readonly command: string
  /** It is left to a person: the acts are not done, nothing is interrupted, and the plan says what waits. */
  readonly byHand?: true
  /** The guest would be cut off from the network until the restart, so it cannot be left to a person. */
  readonly isRequired?: true
}

/** The effect of a change that nobody has to be told of. */
export const quiet: Effect = { acts: [], interrupts: [], maxSeconds: 0 }
