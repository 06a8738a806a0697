/** Prints the demo's output: headings, the review that a pull request would show, and deployment progress. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Renderer } from '../../../renderers/renderer.ts'
import { canonicalJson } from '../../lib/bundle/canonical.ts'
import { listRenderedFileChanges } from '../../lib/bundle/compare.ts'
import { buildLineDiffsForFileChanges, type FileDiff } from '../../lib/bundle/diff.ts'
import type { LabRendering } from '../../lib/bundle/rendering.ts'
import { sanitizeForDisplay } from '../../lib/definition/display-value.ts'
import type { DeployOutcome } from '../../lib/engine/outcome.ts'
import { summarizeFileChangeCounts, summarizeFileDiff } from '../../lib/review/changes-summary.ts'
import { addPredictedDuration } from '../../lib/review/predict-duration.ts'
import { formatHostList } from '../../lib/review/rollout-rows.ts'
import { formatFileDiffs } from '../../lib/review/text/changes-text.ts'
import { createDeployProgressFormatter } from '../../lib/review/text/deployment-text.ts'
import { formatDeploymentOutcome } from '../../lib/review/text/outcome-text.ts'
import { buildPlanJsonOutput } from '../../lib/review/rollout-document.ts'
import { formatRolloutPlan } from '../../lib/review/text/rollout-text.ts'
import { listJumpHosts } from '../../lib/rollout/planner-options.ts'
import { planRollout } from '../../lib/rollout/plan.ts'
import { createBriefProgress, formatBriefOutcome } from './brief-progress.ts'
import type { DemoCluster } from './demo-cluster.ts'

export interface DemoContext {
  readonly folder: string
  readonly lab: string
  print(text: string): void
  readonly columns: number
  readonly verbose: boolean
}

/** Lists the changed files and saves the plan. If verbose, prints the diff and the plan as a pull request would. */
export async function printDemoReview(
  context: DemoContext,
  renderers: readonly Renderer[],
  before: LabRendering,
  after: LabRendering,
) {
  const changes = listRenderedFileChanges(before, after)
  const diffs = buildLineDiffsForFileChanges(before, after, changes)
  const files = context.verbose ? formatFileDiffs(diffs, { colour: false }) : listChangedFiles(diffs)
  context.print(`\n${indentDemoText(files)}\n`)
  const planned = planRollout(before, after, changes, renderers, { last: listJumpHosts(after) })
  const result = addPredictedDuration(planned, { before, after, renderers })
  await mkdir(context.folder, { recursive: true })
  await writeFile(
    join(context.folder, 'plan.json'),
    `${canonicalJson(buildPlanJsonOutput(result, before.hosts, after))}\n`,
  )
  if (!context.verbose && result.kind !== 'refused') return
  const options = { columns: context.columns - 3, from: null, to: null, lines: () => null }
  context.print(`${indentDemoText(formatRolloutPlan(result, options))}\n`)
}

const maxListedFiles = 5

function listChangedFiles(diffs: readonly FileDiff[]): string {
  const lines = diffs
    .slice(0, maxListedFiles)
    .map((diff) => `${sanitizeForDisplay(diff.path)}  ${summarizeFileDiff(diff)}  on ${formatHostList(diff.hosts)}\n`)
  return `${lines.join('')}${diffs.length > maxListedFiles ? `… in all, ${summarizeFileChangeCounts(diffs)}\n` : ''}`
}

export async function deployDemoWithProgress(
  context: DemoContext,
  cluster: DemoCluster,
  target: LabRendering,
): Promise<DeployOutcome> {
  const full = createDeployProgressFormatter({ now: () => cluster.clock.now(), groups: false })
  const progress = context.verbose ? full : createBriefProgress(full)
  const print = (text: string) =>
    context.print(indentDemoText(context.verbose ? text : wrapLines(text, context.columns - 3)))
  const outcome = await cluster.deploy(target, (event) => print(progress.lines(event)))
  print(`${progress.close()}${context.verbose ? formatDeploymentOutcome(outcome, true) : formatBriefOutcome(outcome)}`)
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
