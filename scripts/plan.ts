/** `quorate plan`: the rollout that takes the lab from a base revision to what is in the working tree. */
import { planWithEffects } from './lib/analysis/plan-with-effects.ts'
import { renamedText } from './lib/analysis/renamed.ts'
import { bothSides } from './lib/bundle/revisions/both-sides.ts'
import { currentRevision } from './lib/bundle/revisions/current-revision.ts'
import { changedLines } from './lib/bundle/diff.ts'
import { sinceDeployed } from './lib/bundle/revisions/since-deployed.ts'
import type { Exit } from './lib/failure.ts'
import { rolloutDocument } from './lib/review/rollout-document.ts'
import { rolloutMermaid } from './lib/review/markdown/rollout-mermaid.ts'
import { rolloutText } from './lib/review/text/rollout-text.ts'
import { neverDeployedText, undeployedText } from './lib/review/text/since-deployed-text.ts'
import type { Plan } from './lib/rollout/rollout.ts'
import { repoRootOf } from './lib/roots.ts'
import type { Terminal } from './cli/terminal.ts'
import type { LabOptions } from './cli/options.ts'

export interface PlanOptions extends LabOptions {
  /** A revision; without it, the merge base with the main branch. */
  readonly base?: string
  readonly format: 'text' | 'mermaid' | 'json'
}

/** Prints the rollout, or why there is none. 0: it is safe; 4: refused. Throws a FailureError for a lab that cannot be rendered. */
export async function plan(options: PlanOptions, terminal: Terminal): Promise<Exit> {
  const sides = await bothSides(options, terminal)
  const { before, after, base, labs } = sides
  if (base.note !== null) terminal.note(`${base.note}\n`)
  const [old, now] = labs
  if (old !== undefined && now !== undefined) terminal.note(renamedText(old, now))
  if (options.base === undefined) {
    const since = await sinceDeployed(options.lab, base.commit)
    terminal.note(`${neverDeployedText(since)}${undeployedText(since)}`)
  }
  const { result, effects } = planWithEffects(sides)
  const text = {
    columns: terminal.columns,
    from: base.commit?.slice(0, 7) ?? null,
    to: await currentRevision(repoRootOf(options.lab)),
    lines: changedLines(before, after),
  }
  const document = () => rolloutDocument(result, before.hosts, after, effects)
  terminal.out(printed(result, options, document, () => rolloutText(result, { ...text, effects })))
  return result.kind === 'rollout' ? 0 : 4
}

function printed(result: Plan, { format, json }: PlanOptions, document: () => object, text: () => string): string {
  if (json || format === 'json') return `${JSON.stringify(document(), null, 2)}\n`
  if (format === 'mermaid' && result.kind === 'rollout') return rolloutMermaid(result.rollout)
  return text()
}
