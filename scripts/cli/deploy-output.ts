/** Prints a deployment's progress, its plan and its outcome. */
import type { LabEffect } from '../../renderers/renderer.ts'
import { sortedKeys } from '../lib/bundle/canonical.ts'
import type { Event } from '../lib/deployment/event.ts'
import type { Outcome } from '../lib/deployment/outcome.ts'
import type { DeploymentRefs } from '../lib/deployment/run/git-refs.ts'
import { deploymentLines, outcomeText } from '../lib/review/text/deployment-text.ts'
import { rolloutText } from '../lib/review/text/rollout-text.ts'
import { prepareEffects } from './deploy-effects.ts'
import type { Terminal } from './terminal.ts'

interface OutputOptions {
  readonly json: boolean
  readonly apply: boolean
}

export interface DeployPrinter {
  readonly report: (event: Event) => void
  finish(outcome: Outcome): void
}

/** The plan and its effects are only printed in a preview. */
export async function createDeployPrinter(
  { target, deployed }: DeploymentRefs,
  options: OutputOptions,
  terminal: Terminal,
): Promise<DeployPrinter> {
  const progress = deploymentLines({ now: () => Date.now(), groups: process.env['GITHUB_ACTIONS'] === 'true' })
  const listEffects = options.apply ? null : await prepareEffects(target, deployed)
  let effects: readonly LabEffect[] = []
  return {
    report(event) {
      terminal.note(progress.lines(event))
      if (event.kind !== 'planned' || listEffects === null) return
      effects = listEffects(event.rollout)
      if (options.json) return
      const commits = { from: deployed?.slice(0, 7) ?? null, to: target.commit?.slice(0, 7) ?? null }
      const layout = { ...commits, columns: terminal.columns, lines: () => null, effects }
      terminal.out(rolloutText({ kind: 'rollout', rollout: event.rollout }, layout))
    },
    finish(outcome) {
      terminal.note(progress.close())
      printOutcome(effects.length === 0 ? outcome : { ...outcome, effects }, options, terminal)
    },
  }
}

export function printOutcome(outcome: Outcome, { json, apply }: OutputOptions, terminal: Terminal): void {
  if (json) terminal.out(`${JSON.stringify(sortedKeys(outcome), null, 2)}\n`)
  else if (outcome.failure === null) terminal.out(outcomeText(outcome, apply))
  else terminal.note(outcomeText(outcome, apply))
}
