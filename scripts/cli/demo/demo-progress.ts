/** Runs the demo's deployments, and prints their progress in a few lines unless the demo is verbose. */
import type { LabRendering } from '../../lib/bundle/rendering.ts'
import { sanitizeForDisplay } from '../../../renderers/shared/display-value.ts'
import type { DeployOutcome } from '../../lib/engine/outcome.ts'
import { formatHostList } from '../../lib/review/rollout-rows.ts'
import { createDeployProgressFormatter, type DeployProgressFormatter } from '../../lib/review/text/deployment-text.ts'
import {
  formatDeploymentOutcome,
  formatNothingToDeploy,
  formatHostDeployResultCounts,
  listNotableOperations,
} from '../../lib/review/text/outcome-text.ts'
import { noPaint, type Paint } from '../../lib/review/text/paint.ts'
import { formatRolloutSizeSummary } from '../../lib/review/text/rollout-text.ts'
import type { DeployEvent } from '../../lib/hosts/event.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import type { Step } from '../../lib/rollout/rollout.ts'
import { unique, filterValues } from '../../../renderers/shared/collections.ts'
import { indentDemoText, printDemoText, type DemoRun } from './demo-output.ts'

/** Continuation lines start below the text of a failure's rows. */
const hangingIndent = 8

interface BriefProgressOptions {
  /** These guests get a line when they are created, and when they respond. */
  readonly shownGuests?: readonly string[]
  /** A comment has already shown the size of the rollout. */
  readonly isReviewed?: boolean
}

export async function deployWithProgress(
  run: DemoRun,
  target: LabRendering,
  options: BriefProgressOptions = {},
): Promise<DeployOutcome> {
  if (run.verbose) return await deployVerbosely(run, target)
  const progress = createBriefProgress(createFullProgress(run), run.paint, options)
  const outcome = await run.cluster.deploy(target, (event) => printDemoText(run, progress.lines(event), hangingIndent))
  printDemoText(run, `${progress.close(outcome.failure)}${formatBriefOutcome(outcome)}`, hangingIndent)
  return outcome
}

/** Prints no progress, but one line for each host that has changed. */
export async function deployWithSummary(run: DemoRun, target: LabRendering): Promise<DeployOutcome> {
  if (run.verbose) return await deployVerbosely(run, target)
  const outcome = await run.cluster.deploy(target, () => {})
  const lines = Object.entries(outcome.hosts)
    .filter(([, host]) => host.outcome === 'applied')
    .map(([name, { detail }]) => `${name}: ${sanitizeForDisplay(detail)}\n`)
  printDemoText(run, outcome.failure === null ? lines.join('') : formatBriefOutcome(outcome), hangingIndent)
  return outcome
}

/**
 * Deploys a change that should be rolled back, and prints the events for which `describe` has a text. Any other outcome
 * is printed like that of an ordinary deployment.
 */
export async function deployWithTimeline(
  run: DemoRun,
  target: LabRendering,
  describe: (event: DeployEvent, paint: Paint) => string | null,
): Promise<DeployOutcome> {
  if (run.verbose) return await deployVerbosely(run, target)
  const { clock } = run.cluster
  let startedAt: number | undefined
  const outcome = await run.cluster.deploy(target, (event) => {
    const text = describe(event, run.paint)
    if (text === null) return
    startedAt ??= clock.now()
    const elapsed = new Date(clock.now() - startedAt).toISOString().slice(14, 19)
    printDemoText(run, `${run.paint('dim', elapsed)}  ${text}\n`, elapsed.length + 2)
  })
  if (outcome.exit !== 3) printDemoText(run, formatBriefOutcome(outcome), hangingIndent)
  return outcome
}

export function deployLockout(run: DemoRun, target: LabRendering): Promise<DeployOutcome> {
  return deployWithTimeline(run, target, describeLockoutEvent)
}

/** Null for an event that is left out. */
function describeLockoutEvent(event: DeployEvent, paint: Paint): string | null {
  if (event.kind === 'failed') return paint('red', sanitizeForDisplay(firstClause(event.why)))
  if (event.kind === 'reverted') return paint('green', sanitizeForDisplay(`${event.host} ${event.detail}`))
  if (event.kind !== 'phase' || event.phase !== 'armed' || event.isRollback) return null
  return `${formatHostList(event.hosts)} sets a rollback timer (${event.detail}), and applies the change`
}

function firstClause(text: string): string {
  return /^\S+ .*?(?=[:;] )/.exec(text)?.[0] ?? text
}

async function deployVerbosely(run: DemoRun, target: LabRendering): Promise<DeployOutcome> {
  const progress = createFullProgress(run)
  const outcome = await run.cluster.deploy(target, (event) => run.print(indentDemoText(progress.lines(event))))
  run.print(indentDemoText(`${progress.close(outcome.failure)}${formatDeploymentOutcome(outcome, true)}`))
  return outcome
}

function createFullProgress({ cluster }: DemoRun): DeployProgressFormatter {
  return createDeployProgressFormatter({ now: () => cluster.clock.now(), groups: false, defersCauses: true })
}

/** A rollout with more steps than this prints a running count instead of one line per step. */
const maxProgressLines = 6

type PhaseEvent = Extract<DeployEvent, { readonly kind: 'phase' }>

/** Prints a few lines of progress. `full` formats a step's details, which are printed only if the step fails. */
export function createBriefProgress(
  full: DeployProgressFormatter,
  paint: Paint = noPaint,
  { shownGuests = [], isReviewed = false }: BriefProgressOptions = {},
): DeployProgressFormatter {
  const bufferedLines = new Map<number, string>()
  const confirmed = new Set<number>()
  let steps: readonly Step[] = []
  let warnings = 0
  const confirm = (event: PhaseEvent): string => {
    const countLines = () => Math.floor((confirmed.size * maxProgressLines) / event.steps)
    const before = countLines()
    for (const id of [event.step, ...(event.mergedSteps ?? [])]) confirmed.add(id)
    if (event.steps <= maxProgressLines) return formatConfirmedStep(event, steps, paint)
    return countLines() > before ? `${confirmed.size} of ${event.steps} steps ${paint('green', 'confirmed')}\n` : ''
  }
  return {
    lines(event) {
      const details = full.lines(event)
      if (event.kind === 'warning') warnings += 1
      if (event.kind === 'reverted') return details
      if (event.kind === 'guest' && shownGuests.includes(event.host))
        return `${event.host}: ${firstClause(event.detail)}\n`
      if (event.kind === 'failed') {
        const earlier = bufferedLines.get(event.step) ?? ''
        bufferedLines.delete(event.step)
        return `${earlier}${details}`
      }
      if (event.kind === 'planned' && event.steps > 0) {
        steps = event.rollout.waves.flat()
        confirmed.clear()
        bufferedLines.clear()
        return isReviewed ? '' : `rollout: ${formatRolloutSizeSummary(event.rollout, event.estimate)}\n`
      }
      if (event.kind !== 'phase') return ''
      bufferedLines.set(event.step, `${bufferedLines.get(event.step) ?? ''}${details}`)
      return event.phase === 'confirmed' && !event.isRollback ? confirm(event) : ''
    },
    close(reported) {
      const hint = warnings === 0 ? '' : `${pluralize(warnings, 'warning')} (shown with --verbose)\n`
      return `${full.close(reported)}${hint}`
    },
  }
}

/** One line on success. On failure, the whole error, without the hosts and files that it did not affect. */
function formatBriefOutcome(outcome: DeployOutcome): string {
  if (outcome.failure === null) {
    if (outcome.steps.length > 0) return `hosts: ${formatHostDeployResultCounts(outcome)}\n`
    // A guest is created without a step.
    const done = listNotableOperations(outcome).map(({ subject, title }) => `${subject}: ${title}`)
    return `${done.map(sanitizeForDisplay).join('\n') || formatNothingToDeploy(outcome.hosts)}\n`
  }
  const hosts = filterValues(outcome.hosts, (host) => host.outcome !== 'unchanged')
  return formatDeploymentOutcome({ ...outcome, hosts, adopted: [], left: [] }, true)
}

function formatConfirmedStep(event: PhaseEvent, steps: readonly Step[], paint: Paint): string {
  const ids = [event.step, ...(event.mergedSteps ?? [])]
  const merged = steps.filter(({ id }) => ids.includes(id))
  const services = unique(merged.map(({ service }) => service)).join(', ')
  const quorum = merged
    .flatMap(({ groups }) => groups)
    .find(({ kind, before, during }) => kind === 'quorum' && during < before)
  const votes = quorum === undefined ? '' : ` (${quorum.group} kept ${quorum.during} of ${quorum.before} votes)`
  return `${ids.join(', ')}/${event.steps}  ${services} on ${formatHostList(event.hosts)}: ${paint('green', 'confirmed')}${votes}\n`
}
