/** Prints the demo's output: headings, the review that a pull request would show, and deployment progress. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Renderer } from '../../../renderers/renderer.ts'
import { canonicalJson } from '../../lib/bundle/canonical.ts'
import { listRenderedFileChanges } from '../../lib/bundle/compare.ts'
import { buildFileDiffs, type FileDiff } from '../../lib/bundle/diff.ts'
import type { LabRendering } from '../../lib/bundle/rendering.ts'
import { sanitizeForDisplay } from '../../lib/definition/display-value.ts'
import type { DeployOutcome } from '../../lib/engine/outcome.ts'
import { summarizeFileChangeCounts, summarizeFileDiff } from '../../lib/review/changes-summary.ts'
import { addPredictedDuration } from '../../lib/review/predict-duration.ts'
import { formatHostList } from '../../lib/review/rollout-rows.ts'
import { formatFileDiffs } from '../../lib/review/text/changes-text.ts'
import { createDeployProgressFormatter, type DeployProgressFormatter } from '../../lib/review/text/deployment-text.ts'
import {
  formatDeploymentOutcome,
  formatNothingToDeploy,
  formatHostDeployResultCounts,
  listNotableOperations,
} from '../../lib/review/text/outcome-text.ts'
import { buildPlanJsonOutput } from '../../lib/review/rollout-document.ts'
import { formatRolloutPlan, formatRolloutSizeSummary } from '../../lib/review/text/rollout-text.ts'
import { listJumpHosts } from '../../lib/rollout/planner-options.ts'
import { planRollout } from '../../lib/rollout/plan.ts'
import type { DeployEvent } from '../../lib/hosts/event.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import type { Step } from '../../lib/rollout/rollout.ts'
import { unique, filterValues } from '../../../renderers/shared/collections.ts'
import type { DemoCluster } from './demo-cluster.ts'

export interface DemoContext {
  readonly folder: string
  readonly lab: string
  print(text: string): void
  readonly columns: number
  readonly verbose: boolean
}

/** A demo whose simulated hosts are running. */
export interface DemoRun extends DemoContext {
  readonly renderers: readonly Renderer[]
  readonly cluster: DemoCluster
}

/** Lists the changed files and saves the plan. If verbose, prints the diff and the plan as a pull request would. */
export async function printDemoReview(context: DemoRun, before: LabRendering, after: LabRendering): Promise<void> {
  const { renderers } = context
  const changes = listRenderedFileChanges(before, after)
  const diffs = buildFileDiffs(before, after, changes)
  const files = context.verbose ? formatFileDiffs(diffs, { colour: false }) : listChangedFiles(diffs)
  context.print(`\n${indentDemoText(files)}\n`)
  const planned = planRollout(before, after, changes, renderers, { last: listJumpHosts(after) })
  const result = addPredictedDuration(planned, { before, after, renderers })
  await mkdir(context.folder, { recursive: true })
  const document = buildPlanJsonOutput(result, before.hosts, after)
  await writeFile(join(context.folder, 'plan.json'), `${canonicalJson(document)}\n`)
  if (!context.verbose && result.kind !== 'refused') return
  const options = { columns: context.columns - 3, from: null, to: null, lines: () => null, verbose: true }
  context.print(`${indentDemoText(formatRolloutPlan(result, options))}\n`)
}

const maxListedFiles = 5

function listChangedFiles(diffs: readonly FileDiff[]): string {
  const lines = diffs
    .slice(0, maxListedFiles)
    .map((diff) => `${sanitizeForDisplay(diff.path)}  ${summarizeFileDiff(diff)}  on ${formatHostList(diff.hosts)}\n`)
  return `${lines.join('')}${diffs.length > maxListedFiles ? `… in all, ${summarizeFileChangeCounts(diffs)}\n` : ''}`
}

export async function deployDemoWithProgress(context: DemoRun, target: LabRendering): Promise<DeployOutcome> {
  const { cluster, verbose } = context
  const full = createDeployProgressFormatter({ now: () => cluster.clock.now(), groups: false })
  const progress = verbose ? full : createBriefProgress(full)
  const print = (text: string) => context.print(indentDemoText(verbose ? text : wrapLines(text, context.columns - 3)))
  const outcome = await cluster.deploy(target, (event) => print(progress.lines(event)))
  print(`${progress.close()}${verbose ? formatDeploymentOutcome(outcome, true) : formatBriefOutcome(outcome)}`)
  return outcome
}

/** Breaks long lines at spaces, and indents the continuation lines. */
function wrapLines(text: string, columns: number): string {
  const width = Math.max(40, columns)
  return text.replaceAll(/^.+$/gm, (line) => {
    const end = line.lastIndexOf(' ', width)
    if (line.length <= width || end <= continuationIndent.length) return line
    return `${line.slice(0, end)}\n${wrapLines(`${continuationIndent}${line.slice(end + 1)}`, width)}`
  })
}

const continuationIndent = ' '.repeat(8)

export function printDemoHeading(context: DemoContext, number: number, text: string) {
  context.print(`\n${number}  ${text}\n`)
}

export function indentDemoText(text: string): string {
  return text.replace(/^(?=.)/gm, '   ')
}

/** A rollout with more steps than this prints a running count instead of one line per step. */
const maxProgressLines = 6

type PhaseEvent = Extract<DeployEvent, { readonly kind: 'phase' }>

/** Prints a few lines of progress. `full` formats a step's details, which are printed only if the step fails. */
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
