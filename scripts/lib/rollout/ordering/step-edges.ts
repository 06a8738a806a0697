/** Turns pairs of steps that must keep their order into a test for the ordering rules. */
import type { DraftStep } from '../steps/draft.ts'

export interface StepEdge {
  readonly earlier: DraftStep
  readonly later: DraftStep
  /** Shown with the later step. */
  readonly reason?: string
}

/** Whether any of `steps` has to wait for one of `others`. */
export type StepDependency = (steps: readonly DraftStep[], others: readonly DraftStep[]) => boolean

export function toStepDependency(edges: readonly StepEdge[]): StepDependency {
  if (edges.length === 0) return () => false
  const byEarlier = Map.groupBy(edges, ({ earlier }) => earlier)
  return (steps, others) => others.some((other) => byEarlier.get(other)?.some(({ later }) => steps.includes(later)))
}
