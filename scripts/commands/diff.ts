/** `quorate diff`: shows what changes on which host, compared with another revision. */
import { diffAllowedTraffic } from '../lib/analysis/reachability.ts'
import { describeRenamedHosts } from '../lib/analysis/lab-edits.ts'
import { listSensitiveChanges } from '../lib/bundle/revisions/code-changes.ts'
import { buildFileDiffs } from '../lib/bundle/diff.ts'
import { commitsSinceDeployment } from '../lib/bundle/revisions/undeployed-commits.ts'
import { failed, type ExitCode } from '../lib/failure.ts'
import { formatFileDiffsAsMarkdown } from '../lib/review/markdown/changes-markdown.ts'
import { formatFileDiffs } from '../lib/review/text/changes-text.ts'
import { formatNetworkReachabilityDiff } from '../lib/review/text/reachability-text.ts'
import { diffTopology, type TopologyDiff } from '../lib/review/markdown/topology-diff.ts'
import { labMermaidDiagram } from '../lib/review/markdown/mermaid.ts'
import { compareLabForReview, type ReviewComparison } from '../cli/review-comparison.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import type { Renderer } from '../../renderers/renderer.ts'
import type { ValidLab } from '../lib/bundle/load-lab.ts'
import { findRepoRoot } from '../lib/roots.ts'
import type { KnownWarning } from '../lib/review/review-data.ts'
import { printJsonLine } from '../cli/print-result.ts'
import { clearSavedJson, saveJson } from '../cli/save-json.ts'
import { unlessEmpty } from '../../renderers/shared/collections.ts'
import { selectFilteredTraffic } from '../lib/review/actual-effects.ts'
import { markDestroyedGuests } from '../lib/review/guest-diffs.ts'

export interface DiffCommandOptions extends LabCommandOptions {
  /** The revision to compare with. Defaults to the merge base with the main branch. */
  readonly base?: string
  readonly format: 'text' | 'markdown' | 'mermaid' | 'json'
  /** A file that also gets the JSON document. */
  readonly saveJson?: string
}

/** Prints the changes from the base revision to the working tree. */
export async function runDiffCommand(options: DiffCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  clearSavedJson(options)
  return await printDiff(await compareLabForReview(options, terminal), options, terminal)
}

export async function printDiff(
  comparison: ReviewComparison,
  options: DiffCommandOptions,
  terminal: TerminalOutput,
): Promise<ExitCode> {
  const { sides, changeBase, undeployed, note } = comparison
  const { before, after, changes, base, labs, baseLab, renderers } = sides
  const diffs = buildFileDiffs(before, after, changes)
  // Changes in reachability can be computed only if the previous lab is available.
  const [oldLab, newLab] = labs.length === 1 || baseLab === null ? [] : [baseLab, labs[1]]
  const reach = oldLab === undefined || newLab === undefined ? undefined : diffAllowedTraffic(oldLab, newLab, renderers)

  const isJson = options.json || options.format === 'json'
  if (isJson || options.saveJson !== undefined) {
    const sinceDeployed = await commitsSinceDeployment(options.lab, changeBase)
    const document = {
      format: 1,
      lab: after.lab,
      base,
      code: await listSensitiveChanges(options.lab, changeBase),
      changes,
      diffs,
      sinceDeployed,
      marks: diffTopology(before, after, changes),
      reach,
      baseWarnings: sides.loadedBase && unlessEmpty(await listWarnings(sides.loadedBase, options.lab, renderers)),
      undeployedBase: undeployed,
      unsetSecrets: unlessEmpty(Object.keys(after.secrets).filter((id) => after.secrets[id]?.fingerprint === 'unset')),
    }
    if (options.saveJson !== undefined) saveJson(terminal, options.saveJson, document)
    if (isJson) printJsonLine(terminal, document)
  }
  if (isJson) return 0

  if (oldLab !== undefined && newLab !== undefined) terminal.note(describeRenamedHosts(oldLab, newLab))
  terminal.note(`${base.note ?? `compared with ${base.commit?.slice(0, 7)}`}\n`)
  if (note !== '') terminal.note(note)
  const shown = markDestroyedGuests(diffs, Object.keys(after.guestsToDestroy ?? {}))
  const traffic = reach === undefined ? '' : formatNetworkReachabilityDiff(selectFilteredTraffic(reach, changes))
  if (options.format === 'mermaid') terminal.out(renderDiagram(diffTopology(before, after, changes)))
  else if (options.format === 'markdown') terminal.out(formatFileDiffsAsMarkdown(shown))
  else terminal.out(formatFileDiffs(shown, terminal) + traffic)
  return 0
}

async function listWarnings(loaded: ValidLab, folder: string, renderers: readonly Renderer[]): Promise<KnownWarning[]> {
  // These give only errors, and take long in a large lab.
  const requirements = loaded.definition.requirements.filter(({ priority }) => priority !== 'must')
  const { addLateFindings } = await import('../cli/late-findings.ts')
  const definition = { ...loaded.definition, requirements }
  const checked = await addLateFindings({ ...loaded, definition, repoRoot: findRepoRoot(folder), renderers })
  const warnings = checked.definition.problems.filter(({ severity }) => severity === 'warning')
  return warnings.map(({ rule, file, message }) => ({ rule, file, message }))
}

function renderDiagram(marks: TopologyDiff): string {
  const text = labMermaidDiagram(marks)
  if (text !== null) return text
  const what = `${marks.hosts.length} hosts are too many for a diagram`
  const next = 'omit --format mermaid, or use "quorate site", which draws labs of any size'
  throw failed('too-many-hosts', '--format mermaid', { what, now: 'nothing was printed', next, exit: 2 })
}
