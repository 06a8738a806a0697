/** The demo's short form of a deployment: a few lines of progress, and details only about what failed. */
import { sanitizeForDisplay } from '../../lib/definition/display-value.ts'
import type { DeployEvent } from '../../lib/hosts/event.ts'
import type { DeployOutcome } from '../../lib/engine/outcome.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import { formatHostList } from '../../lib/review/rollout-rows.ts'
import {
  formatDeploymentOutcome,
  formatNothingToDeploy,
  formatHostDeployResultCounts,
  listNotableOperations,
} from '../../lib/review/text/outcome-text.ts'
import type { DeployProgressFormatter } from '../../lib/review/text/deployment-text.ts'
import { formatRolloutSizeSummary } from '../../lib/review/text/rollout-text.ts'
import type { Step } from '../../lib/rollout/rollout.ts'
import { unique } from '../../../renderers/shared/collections.ts'

/** A rollout with more steps than this prints a running count instead of one line per step. */
const maxProgressLines = 6

type PhaseEvent = Extract<DeployEvent, { readonly kind: 'phase' }>

/** `full` formats the details. A step's details are held back, and printed only if the step fails. */
export function createBriefProgress(full: DeployProgressFormatter): DeployProgressFormatter {
  const bufferedLines = new Map<number, string>()
  const confirmed = new Set<number>()
  let steps: readonly Step[] = []
  let warnings = 0
  const confirm = (event: PhaseEvent): string => {
    const countLines = () => Math.floor((confirmed.size * maxProgressLines) / event.steps)
    const before = countLines()
    for (const id of [event.step, ...(event.mergedSteps ?? [])]) confirmed.add(id)
    if (event.steps <= maxProgressLines) return formatConfirmedStep(event, steps)
    return countLines() > before ? `${confirmed.size} of ${event.steps} steps confirmed\n` : ''
  }
  return {
    lines(event) {
      const details = full.lines(event)
      if (event.kind === 'warning') warnings += 1
      if (event.kind === 'reverted') return details
      if (event.kind === 'failed') {
        const earlier = bufferedLines.get(event.step) ?? ''
        bufferedLines.delete(event.step)
        return `${earlier}${details}`
      }
      if (event.kind === 'planned' && event.steps > 0) {
        steps = event.rollout.waves.flat()
        confirmed.clear()
        bufferedLines.clear()
        return `rollout: ${formatRolloutSizeSummary(event.rollout, event.estimate)}\n`
      }
      if (event.kind !== 'phase') return ''
      bufferedLines.set(event.step, `${bufferedLines.get(event.step) ?? ''}${details}`)
      return event.phase === 'confirmed' && !event.isRollback ? confirm(event) : ''
    },
    close: () => (warnings === 0 ? '' : `${pluralize(warnings, 'warning')} (shown with --verbose)\n`),
  }
}

/** One line on success. On failure, the whole error, without the hosts and files that it did not affect. */
export function formatBriefOutcome(outcome: DeployOutcome): string {
  if (outcome.failure === null) {
    if (outcome.steps.length > 0) return `hosts: ${formatHostDeployResultCounts(outcome)}\n`
    // A guest is created without a step.
    const done = listNotableOperations(outcome).map(({ subject, title }) => `${subject}: ${title}`)
    return `${done.map(sanitizeForDisplay).join('\n') || formatNothingToDeploy(outcome.hosts)}\n`
  }
  const hosts = Object.fromEntries(Object.entries(outcome.hosts).filter(([, host]) => host.outcome !== 'unchanged'))
  return formatDeploymentOutcome({ ...outcome, hosts, adopted: [], left: [] }, true)
}

function formatConfirmedStep(event: PhaseEvent, steps: readonly Step[]): string {
  const ids = [event.step, ...(event.mergedSteps ?? [])]
  const merged = steps.filter(({ id }) => ids.includes(id))
  const services = unique(merged.map(({ service }) => service)).join(', ')
  const quorum = merged
    .flatMap(({ groups }) => groups)
    .find(({ kind, before, during }) => kind === 'quorum' && during < before)
  const votes = quorum === undefined ? '' : ` (${quorum.group} kept ${quorum.during} of ${quorum.before} votes)`
  return `${ids.join(', ')}/${event.steps}  ${services} on ${formatHostList(event.hosts)}: confirmed${votes}\n`
}
