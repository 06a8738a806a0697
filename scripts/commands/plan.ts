/** `quorate plan`: shows the rollout from a base revision to the working tree. */
import { planForReview } from '../lib/review/refusals/predict.ts'
import { describeRenamedHosts } from '../lib/analysis/lab-edits.ts'
import { describeCurrentRevision } from '../lib/bundle/revisions/git.ts'
import { buildFileDiffs, createChangedLineCounter } from '../lib/bundle/diff.ts'
import type { ExitCode } from '../lib/failure.ts'
import { buildPlanJsonOutput } from '../lib/review/rollout-document.ts'
import { rolloutMermaidDiagram } from '../lib/review/markdown/mermaid.ts'
import { formatRolloutPlan } from '../lib/review/text/rollout-text.ts'
import { compareLabForReview, type ReviewComparison } from '../cli/review-comparison.ts'
import { readableColumns, wrapLines } from '../lib/wrap-lines.ts'
import { findRepoRoot } from '../lib/roots.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult } from '../cli/print-result.ts'
import { clearSavedJson, saveJson } from '../cli/save-json.ts'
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
  /** A file that also gets the JSON document. */
  readonly saveJson?: string
}

/**
 * Prints the rollout, or why it is refused. Returns 4 if no order of steps is safe, and otherwise 0, also if it predicts
 * that the hosts will refuse. Throws a FailureError if the lab cannot be rendered.
 */
export async function runPlanCommand(options: PlanCommandOptions, output: TerminalOutput): Promise<ExitCode> {
  clearSavedJson(options)
  return await printPlan(await compareLabForReview(options, wrapNotes(output)), options, output)
}

export async function printPlan(
  { sides, note }: ReviewComparison,
  options: PlanCommandOptions,
  output: TerminalOutput,
): Promise<ExitCode> {
  const terminal = wrapNotes(output)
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
    columns: terminal.wrapColumns,
    colour: terminal.colour,
    from: base.commit?.slice(0, 7) ?? null,
    to: await describeCurrentRevision(findRepoRoot(options.lab)),
    lines: createChangedLineCounter(before, after),
    listDiffs: () =>
      markDestroyedGuests(buildFileDiffs(before, after, sides.changes), Object.keys(after.guestsToDestroy ?? {})),
    verbose: options.verbose === true,
  }
  const isJson = options.json || options.format === 'json'
  const buildDocument = () => buildPlanJsonOutput(result, before.hosts, after, effects, edits)
  if (options.saveJson !== undefined) saveJson(output, options.saveJson, buildDocument())
  const formatText = () =>
    options.format === 'mermaid' && result.kind === 'rollout'
      ? rolloutMermaidDiagram(result.rollout)
      : formatRolloutPlan(result, { ...textOptions, effects, edits })
  return printResult(output, isJson && buildDocument(), formatText, result.kind === 'rollout' ? 0 : 4)
}

function wrapNotes(output: TerminalOutput): TerminalOutput & { readonly wrapColumns: number } {
  const wrapColumns = readableColumns(output.columns)
  return { ...output, wrapColumns, note: (text) => output.note(wrapLines(text, wrapColumns)) }
}
