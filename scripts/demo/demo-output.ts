/** Prints the demo's output: headings, the review that a pull request would show, and deployment progress. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Renderer } from '../../renderers/renderer.ts'
import { canonicalJson } from '../lib/bundle/canonical.ts'
import { compareRenderings } from '../lib/bundle/compare.ts'
import { diffChanges } from '../lib/bundle/diff.ts'
import type { Rendering } from '../lib/bundle/rendering.ts'
import type { DeployOutcome } from '../lib/deployment/outcome.ts'
import { formatFileDiffs } from '../lib/review/text/changes-text.ts'
import { createProgressFormatter, formatDeploymentOutcome } from '../lib/review/text/deployment-text.ts'
import { buildPlanDocument } from '../lib/review/rollout-document.ts'
import { formatRolloutPlan } from '../lib/review/text/rollout-text.ts'
import { listJumpHosts } from '../lib/rollout/planner-options.ts'
import { planRollout } from '../lib/rollout/plan.ts'
import type { DemoCluster } from './demo-cluster.ts'

export interface DemoContext {
  readonly folder: string
  readonly lab: string
  print(text: string): void
  readonly columns: number
}

/** Prints the diff and the plan, as a pull request would show them before the merge. */
export async function printDemoReview(
  scene: DemoContext,
  renderers: readonly Renderer[],
  before: Rendering,
  after: Rendering,
) {
  const changes = compareRenderings(before, after)
  const diffs = diffChanges(before, after, changes)
  scene.print(`\n${indentDemoText(formatFileDiffs(diffs, { colour: false }))}\n`)
  const result = planRollout(before, after, changes, renderers, { last: listJumpHosts(after) })
  await mkdir(scene.folder, { recursive: true })
  await writeFile(join(scene.folder, 'plan.json'), `${canonicalJson(buildPlanDocument(result, before.hosts, after))}\n`)
  const options = { columns: Math.max(100, scene.columns - 3), from: null, to: null, lines: () => null }
  scene.print(`${indentDemoText(formatRolloutPlan(result, options))}\n`)
}

export async function deployWithProgress(
  scene: DemoContext,
  cluster: DemoCluster,
  target: Rendering,
): Promise<DeployOutcome> {
  const progress = createProgressFormatter({ now: () => cluster.clock.now(), groups: false })
  const outcome = await cluster.deploy(target, (event) => scene.print(indentDemoText(progress.lines(event))))
  scene.print(indentDemoText(`${progress.close()}${formatDeploymentOutcome(outcome, true)}`))
  return outcome
}

export function printDemoHeading(scene: DemoContext, number: number, text: string) {
  scene.print(`\n${number}  ${text}\n`)
}

export function indentDemoText(text: string): string {
  return text.replace(/^(?=.)/gm, '   ')
}
