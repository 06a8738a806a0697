/** Prints a deployment's progress, its plan and its outcome. */
import type { LabEffect, Lab } from '../../renderers/renderer.ts'
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import type { DeployEvent, DeployEventListener } from '../lib/hosts/event.ts'
import type { DeployOutcome } from '../lib/engine/outcome.ts'
import type { DeploymentGitRefs } from '../lib/deploy/git-refs.ts'
import type { ExitCode } from '../lib/failure.ts'
import { createDeployProgressFormatter } from '../lib/review/text/deployment-text.ts'
import { formatDeploymentOutcome } from '../lib/review/text/outcome-text.ts'
import { formatRolloutPlan } from '../lib/review/text/rollout-text.ts'
import { readableColumns } from '../lib/wrap-lines.ts'
import { listLabChangeEffects } from '../lib/analysis/effects.ts'
import type { RenderedRevisionToDeploy } from '../lib/bundle/revisions/deploy-target.ts'
import { readLabAtRevision } from '../lib/bundle/revisions/compare-with-base.ts'
import type { Rollout } from '../lib/rollout/rollout.ts'
import type { DurationEstimate } from '../lib/rollout/typical-times.ts'
import type { TerminalOutput } from './terminal.ts'
import { printJson } from './print-result.ts'

interface OutputOptions {
  readonly json: boolean
  readonly apply: boolean
  readonly onEstimate?: (estimate: DurationEstimate) => void
  readonly deferFailure?: (print: (exit: ExitCode) => void) => void
}

export interface DeployProgressPrinter {
  readonly report: (event: DeployEvent) => void
  finish(outcome: DeployOutcome): void
}

/** For a command that has no rollout of its own to fold into log groups. */
export function createProgressPrinter(terminal: TerminalOutput): DeployEventListener {
  const progress = createDeployProgressFormatter({ now: () => Date.now(), groups: false })
  return (event) => terminal.note(progress.lines(event))
}

/** The plan and its effects are only printed in a preview. */
export async function createDeployProgressPrinter(
  { target, deployed }: DeploymentGitRefs,
  options: OutputOptions,
  terminal: TerminalOutput,
): Promise<DeployProgressPrinter> {
  const progress = createDeployProgressFormatter({
    now: () => Date.now(),
    groups: process.env['GITHUB_ACTIONS'] === 'true',
  })
  const effectLister = options.apply ? null : await createEffectLister(target, deployed)
  let effects: readonly LabEffect[] = []
  return {
    report(event) {
      terminal.note(progress.lines(event))
      if (event.kind !== 'planned' || effectLister === null) return
      effects = effectLister(event.rollout)
      if (options.json) return
      const commits = { from: deployed?.slice(0, 7) ?? null, to: target.commit?.slice(0, 7) ?? null }
      const layout = {
        ...commits,
        columns: readableColumns(terminal.columns),
        colour: terminal.colour,
        lines: () => null,
        effects,
      }
      terminal.out(formatRolloutPlan({ kind: 'rollout', rollout: event.rollout, estimate: event.estimate }, layout))
    },
    finish(outcome) {
      terminal.note(progress.close())
      if (outcome.estimate !== undefined) options.onEstimate?.(outcome.estimate)
      printDeployOutcome(effects.length === 0 ? outcome : { ...outcome, effects }, options, terminal)
    },
  }
}

function printDeployOutcome(outcome: DeployOutcome, options: OutputOptions, terminal: TerminalOutput): void {
  const { json, apply, deferFailure = (print) => print(outcome.exit) } = options
  if (json) printJson(terminal, sortKeysDeep(outcome))
  else if (outcome.failure === null) terminal.out(formatDeploymentOutcome(outcome, apply))
  const { failure } = outcome
  if (failure === null) return
  deferFailure((exit) => {
    // The command has changed more than its deployment knows of.
    const now = exit === outcome.exit ? failure.now : `in the deployment, ${failure.now}`
    terminal.note(formatDeploymentOutcome({ ...outcome, exit, failure: { ...failure, now } }, apply))
  })
}

/**
 * Returns a function that lists the effects of a rollout. `deployed` is the commit last deployed to all hosts. If it is
 * null, the effects come from the rollout alone.
 */
async function createEffectLister(
  { lab, commit, uncommitted, revisionRequest, renderers }: RenderedRevisionToDeploy,
  deployed: string | null,
): Promise<(rollout: Rollout) => readonly LabEffect[]> {
  const read = (revision: string | null): Promise<Lab | null> =>
    revision === null ? Promise.resolve(null) : readLabAtRevision({ ...revisionRequest, revision }, renderers)
  const after = lab ?? (await read(commit))
  const before = deployed === commit && !uncommitted ? null : await read(deployed)
  return (rollout) => (after === null ? [] : listLabChangeEffects({ before, after, rollout, renderers }))
}
