/** How a demo tells of what it does: headings, what a pull request would show, and deployments line by line. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Renderer } from '../../renderers/renderer.ts'
import { canonicalJson } from '../lib/bundle/canonical.ts'
import { compare } from '../lib/bundle/compare.ts'
import { diffChanges } from '../lib/bundle/diff.ts'
import type { Rendering } from '../lib/bundle/rendering.ts'
import type { Outcome } from '../lib/deployment/outcome.ts'
import { changesText } from '../lib/review/text/changes-text.ts'
import { deploymentLines, outcomeText } from '../lib/review/text/deployment-text.ts'
import { rolloutDocument } from '../lib/review/rollout-document.ts'
import { rolloutText } from '../lib/review/text/rollout-text.ts'
import { jumpHosts } from '../lib/rollout/planner-options.ts'
import { plan } from '../lib/rollout/plan.ts'
import type { Stage } from './stage.ts'

export interface Scene {
  readonly folder: string
  readonly lab: string
  print(text: string): void
  readonly columns: number
}

/** What a pull request shows before anybody merges. */
export async function showReview(scene: Scene, renderers: readonly Renderer[], before: Rendering, after: Rendering) {
  const changes = compare(before, after)
  const diffs = diffChanges(before, after, changes)
  scene.print(`\n${indented(changesText(diffs, { colour: false }))}\n`)
  const result = plan(before, after, changes, renderers, { last: jumpHosts(after) })
  await mkdir(scene.folder, { recursive: true })
  await writeFile(join(scene.folder, 'plan.json'), `${canonicalJson(rolloutDocument(result, before.hosts, after))}\n`)
  const options = { columns: Math.max(100, scene.columns - 3), from: null, to: null, lines: () => null }
  scene.print(`${indented(rolloutText(result, options))}\n`)
}

export async function shown(scene: Scene, stage: Stage, target: Rendering): Promise<Outcome> {
  const text = deploymentLines({ now: () => stage.clock.now(), groups: false })
  const outcome = await stage.deploy(target, (event) => scene.print(indented(text.lines(event))))
  scene.print(indented(`${text.close()}${outcomeText(outcome, true)}`))
  return outcome
}

export function heading(scene: Scene, number: number, text: string) {
  scene.print(`\n${number}  ${text}\n`)
}

export function indented(text: string): string {
  return text.replace(/^(?=.)/gm, '   ')
}
