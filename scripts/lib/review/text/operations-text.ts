/** Formats a run's operations, and what it could not check, for a terminal. */
import { sanitizeForDisplay } from '../../definition/display-value.ts'
import type { DeployOutcome, OperationOutcome } from '../../engine/outcome.ts'

/** Leaves out bookkeeping, and what turned out to be unnecessary. */
export function listNotableOperations({ operations = [] }: DeployOutcome): readonly OperationOutcome[] {
  return operations.filter(({ routine, outcome }) => routine !== true && outcome !== 'nothing-to-do')
}

export function describeOperationTiming({ when, steps = [] }: OperationOutcome): string {
  const words = {
    first: 'first',
    'before-rollout': 'before the steps',
    'before-step': `before step ${Math.min(...steps)}`,
    'after-step': `after step ${Math.max(...steps)}`,
    'after-rollout': 'after the steps',
    'after-rollback': 'after the rollback',
  }
  return words[when]
}

/** Returns a blank line, a heading and one line per operation. Empty if there are none. */
export function formatPlannedOperations(outcome: DeployOutcome): string {
  const operations = listNotableOperations(outcome).filter((operation) => operation.outcome === 'not-started')
  if (operations.length === 0) return ''
  const width = Math.max(...operations.map((operation) => describeOperationTiming(operation).length))
  const lines = operations.map((operation) => {
    const { subject, title, needs = [], pointOfNoReturn } = operation
    const notes = [
      ...operations
        .filter(({ id }) => needs.includes(id))
        .map((needed) => (needed.subject === subject ? `needs "${needed.title}"` : `after ${needed.subject}`)),
      ...(pointOfNoReturn === true ? ['earlier steps cannot be rolled back after this'] : []),
    ]
    const text = [`${subject}: ${title}`, ...notes].join('; ')
    return `  ${describeOperationTiming(operation).padEnd(width)}  ${sanitizeForDisplay(text)}\n`
  })
  return `\noperations:\n${lines.join('')}`
}

export function formatUnchecked({ unchecked = [] }: DeployOutcome): string {
  if (unchecked.length === 0) return ''
  return `\nnot checked yet:\n${unchecked.map((note) => `  ${sanitizeForDisplay(note)}\n`).join('')}`
}
