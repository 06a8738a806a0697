/** `quorate plan`: shows the rollout from a base revision to the working tree. */
import { planForReview } from '../lib/review/refusals/predict.ts'
import { describeRenamedHosts } from '../lib/analysis/lab-edits.ts'
import { describeCurrentRevision } from '../lib/bundle/revisions/git.ts'
import { buildFileDiffs, createChangedLineCounter } from '../lib/bundle/diff.ts'
import type { ExitCode } from '../lib/failure.ts'
import { buildPlanJsonOutput } from '../lib/review/rollout-document.ts'
import { rolloutMermaidDiagram } from '../lib/review/markdown/mermaid.ts'
import { formatRolloutPlan } from '../lib/review/text/rollout-text.ts'
import { compareLabForReview } from '../cli/review-comparison.ts'
import { readableColumns, wrapLines } from '../lib/wrap-lines.ts'
import { findRepoRoot } from '../lib/roots.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult } from '../cli/print-result.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { addPredictedDuration } from '../lib/review/predict-duration.ts'
import { markDestroyedGuests } from '../lib/review/guest-diffs.ts'
import { findAbandonedGuests } from '../lib/bundle/revisions/earlier-destructions.ts'
import { isCreation, qualifyReusedVmids } from '../lib/review/actual-effects.ts'

export interface PlanCommandOptions extends LabCommandOptions {
  /** The base revision. Defaults to the merge base with the main branch. */
  readonly base?: string
  readonly format: 'text' | 'mermaid' | 'json'
  readonly verbose?: boolean
}

/**
 * Prints the rollout, or why it is refused. Returns 4 if no order of steps is safe, and otherwise 0, also if it predicts
 * that the hosts will refuse. Throws a FailureError if the lab cannot be rendered.
 */
export async function runPlanCommand(options: PlanCommandOptions, output: TerminalOutput): Promise<ExitCode> {
  const columns = readableColumns(output.columns)
  const terminal = { ...output, wrapColumns: columns, note: (text: string) => output.note(wrapLines(text, columns)) }
  const { sides, note } = await compareLabForReview(options, terminal)
  const { before, after, base, labs } = sides
  if (base.note !== null) terminal.note(`${base.note}\n`)
  const [oldLab, newLab] = labs
  if (oldLab !== undefined && newLab !== undefined) terminal.note(describeRenamedHosts(oldLab, newLab))
  if (note !== '') terminal.note(note)
  const { result: planned, effects: found, edits } = planForReview(sides)
  const abandoned = found.some(isCreation) ? await findAbandonedGuests(options.lab) : new Map<number, string>()
  const effects = qualifyReusedVmids(found, after, abandoned)
  const result = addPredictedDuration(planned, sides)
  const textOptions = {
    columns,
    colour: terminal.colour,
    from: base.commit?.slice(0, 7) ?? null,
    to: await describeCurrentRevision(findRepoRoot(options.lab)),
    lines: createChangedLineCounter(before, after),
    listDiffs: () =>
      markDestroyedGuests(buildFileDiffs(before, after, sides.changes), Object.keys(after.guestsToDestroy ?? {})),
    verbose: options.verbose === true,
  }
  const isJson = options.json || options.format === 'json'
  const document = isJson && buildPlanJsonOutput(result, before.hosts, after, effects, edits)
  const formatText = () =>
    options.format === 'mermaid' && result.kind === 'rollout'
      ? rolloutMermaidDiagram(result.rollout)
      : formatRolloutPlan(result, { ...textOptions, effects, edits })
  return printResult(output, document, formatText, result.kind === 'rollout' ? 0 : 4)
}
