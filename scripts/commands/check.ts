/** `quorate check`: reports all problems of a lab in one run. */
import { collectFaultToleranceAdvice } from '../lib/analysis/evaluate-requirements.ts'
import { renderLabFolder, type LoadedLab } from '../lib/bundle/load-lab.ts'
import type { LabRendering } from '../lib/bundle/rendering.ts'
import { isCopiedToHosts } from '../lib/definition/read-sources.ts'
import { unique } from '../../renderers/shared/collections.ts'
import type { LabDefinition } from '../lib/definition/definition.ts'
import { formatLabProblems, type Problem } from '../lib/definition/problem.ts'
import type { ExitCode } from '../lib/failure.ts'
import {
  formatServiceRecommendations,
  buildLabRequirementReports,
  formatLabRequirementsStatus,
  type RequirementReport,
} from '../lib/review/text/requirements-text.ts'
import type { Lab } from '../../renderers/renderer.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult } from '../cli/print-result.ts'
import { clearSavedJson, saveJson } from '../cli/save-json.ts'
import { pluralize } from '../../renderers/shared/words.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { addLateFindings } from '../cli/late-findings.ts'
import { acceptsWarning, formatAcceptance, unusedAcceptanceRule } from '../lib/definition/accepted-warnings.ts'
import { wrapLines } from '../lib/wrap-lines.ts'
import { locateLab, type LabLocation } from '../cli/lab-folder.ts'

export interface CheckCommandOptions extends LabCommandOptions {
  /** Also validate the rendered files with the daemons' own config checkers. */
  readonly daemons?: boolean
  /** Treat a checker that is not installed as an error. */
  readonly requireCheckers?: boolean
  /** A file that also gets the JSON document. */
  readonly saveJson?: string
}

/** Prints the problems and the status of the requirements. Returns 1 if any problem is an error. */
export async function runCheckCommand(options: CheckCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  clearSavedJson(options)
  const location = await locateLab(options.lab)
  const loaded = await renderLabFolder(location.folder, location.repoRoot, location.renderers)
  return await printCheck({ ...location, ...loaded }, options, terminal)
}

export async function printCheck(
  loaded: LabLocation & LoadedLab,
  options: CheckCommandOptions,
  terminal: TerminalOutput,
): Promise<ExitCode> {
  const { definition, requirements, advice } = await runChecks(loaded, options)
  const { problems } = definition
  const exit = problems.some(({ severity }) => severity === 'error') ? 1 : 0
  const formatText = () => {
    const status = formatLabRequirementsStatus(requirements ?? [])
    const summary = formatSummary(definition) + status + formatServiceRecommendations(advice)
    return formatLabProblems(definition, terminal) + wrapLines(summary, terminal.wrapColumns ?? Infinity)
  }
  const document = { format: 1, lab: definition.lab?.name ?? null, files: definition.files, problems, requirements }
  if (options.saveJson !== undefined) saveJson(terminal, options.saveJson, document)
  printResult(terminal, options.json && document, formatText, exit)
  terminal.show?.(problems)
  return exit
}

interface CheckResult {
  readonly definition: LabDefinition
  /** Null if the lab has errors, because the requirements cannot be evaluated then. */
  readonly requirements: readonly RequirementReport[] | null
  readonly advice: readonly Problem[]
}

async function runChecks(loaded: LabLocation & LoadedLab, options: CheckCommandOptions): Promise<CheckResult> {
  const { daemons = false, requireCheckers = false } = options
  const { folder, repoRoot, renderers, definition, rendering, sources } = loaded
  const { lab, locate } = definition
  if (lab === null || rendering === null) return { definition, requirements: null, advice: [] }
  const late = await addLateFindings({ lab, definition, rendering, sources, repoRoot, renderers })
  let checked = await addGitFindings(late.definition, rendering, folder)
  if (daemons || requireCheckers) {
    const { runDaemonCheckers } = await import('../lib/deploy/daemon-checks.ts')
    const findings = await runDaemonCheckers(lab, rendering, requireCheckers)
    if (findings.length > 0) checked = checked.withFindings(findings)
  }
  // Advice is given only once all errors are fixed.
  const advice = checked.lab === null ? [] : collectFaultToleranceAdvice(lab, definition.requirements, renderers)
  const requirements = buildLabRequirementReports(late.evaluated, locate)
  return { definition: checked, requirements, advice: advice.map(locate) }
}

/** Only asks git if the lab copies whole folders. */
async function addGitFindings(
  definition: LabDefinition,
  { hosts }: LabRendering,
  folder: string,
): Promise<LabDefinition> {
  const files = Object.values(hosts).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  const copied = unique(files.map(({ from }) => from[0]?.file ?? '')).filter(isCopiedToHosts)
  if (copied.length === 0) return definition

  const { findFilesHiddenFromGit } = await import('../lib/repository/untracked-sources.ts')
  const findings = await findFilesHiddenFromGit(folder, copied)
  return findings.length === 0 ? definition : definition.withFindings(findings)
}

function formatSummary({ lab, files, problems, warnings, acceptances }: LabDefinition): string {
  if (lab === null) return ''
  const open = warnings.filter((warning) => !acceptances.some((each) => acceptsWarning(each, warning)))
  const example = open.find(({ rule }) => rule !== unusedAcceptanceRule)
  const hint =
    example === undefined
      ? ''
      : `\nTo accept a warning, add an entry like this to lab.yaml:\n${formatAcceptance(example)}\n`
  const accepted =
    open.length === warnings.length ? '' : `, ${pluralize(warnings.length - open.length, 'accepted warning')}`
  return `${hint}lab ${lab.name}: ${summarizeLab(lab)} in ${pluralize(files, 'file')}; no ${problems.length === 0 ? 'problems' : 'errors'}${accepted}\n`
}

function summarizeLab(lab: Lab): string {
  const hosts = Object.values(lab.hosts)
  const nodes = hosts.filter(({ kind }) => kind === 'node').length
  const services = Object.keys(lab.services).length
  return [pluralize(nodes, 'node'), pluralize(hosts.length - nodes, 'guest'), pluralize(services, 'service')].join(', ')
}
