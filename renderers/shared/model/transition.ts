/** How hosts get from one set of settings to another. */
import type { PerHost } from './lab.ts'
import type { Effect, Act } from './effect.ts'
import type { Probe } from './group.ts'

export type Transition =
  /**
   * Old and new work side by side. `effects`: told instead of the files' own, per host and part. `first`: what a deployment does by itself before the part
   * that reaches the whole cluster, or what of it holds later only, in words for who reviews it.
   */
  | {
      readonly kind: 'rolling'
      readonly effects?: PerHost<Readonly<Record<string, Effect>>>
      readonly first?: string
    }
  /** Old and new do not understand each other: these hosts move together, all others one by one. No part of a host is in two moves. */
  | { readonly kind: 'lockstep'; readonly moves: readonly Move[] }
  /**
   * A person has to do something first, by the commands in `manual`; `done` is well on every host that has the service once it is done, and then it is
   * rolling. Until then the service stays as it is everywhere; all else is rolled out before (`goes-on`), or nothing is (`waits`).
   */
  | {
      readonly kind: 'by-hand'
      readonly why: string
      readonly manual: string
      readonly done: Probe
      readonly rest: 'goes-on' | 'waits'
    }
  /** No safe way is known: the reason, and what a person can do. */
  | { readonly kind: 'refuse'; readonly why: string; readonly manual: string }

/**
 * One part of several hosts that changes in one step: the others are stopped, the one in charge changes, and then they start with what is new; or,
 * where `isLast`, the others change and then the one in charge does. What that one ends as decides for all.
 */
export interface Move {
  readonly part: string
  /** What changes, in a few words: "the id of the router "services" changes from 10 to 11". */
  readonly why: string
  /** The host that goes on while the others are stopped. */
  readonly inCharge: string
  /** The one in charge changes last. Absent: first. */
  readonly isLast?: boolean
  /** By host, all but the one in charge: what is told before anybody's files change. */
  readonly stop: PerHost<readonly Act[]>
  /** By host, all of them: what is told when its files are in place, and what all of this interrupts there. */
  readonly effects: PerHost<Effect>
  /** So long hosts with the old settings and hosts with the new ones may run side by side before they disturb each other. Seconds. */
  readonly apartSeconds: number
}
