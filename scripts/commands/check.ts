/** `quorate check`: reports all problems of a lab in one run. */
import { resolve } from 'node:path'
import { collectFaultToleranceAdvice } from '../lib/analysis/evaluate-requirements.ts'
import { renderLabFolder } from '../lib/bundle/load-lab.ts'
import type { LabRendering } from '../lib/bundle/rendering.ts'
import type { LabDefinitionWithProblems } from '../lib/definition/definition.ts'
import { formatLabProblemsForTerminal, type Problem } from '../lib/definition/problem.ts'
import { loadServiceRenderers } from '../lib/definition/load-renderers.ts'
import type { ExitCode } from '../lib/failure.ts'
import {
  formatServiceRecommendations,
  buildLabRequirementReports,
  formatLabRequirementsStatus,
  type AvailabilityRequirementReport,
} from '../lib/review/text/requirements-text.ts'
import { findRepoRoot } from '../lib/roots.ts'
import type { Finding, Lab, Renderer } from '../../renderers/renderer.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult } from '../cli/print-result.ts'
import { pluralize } from '../../renderers/shared/words.ts'
import type { LabCommandOptions } from '../cli/options.ts'
import { addLateFindings } from '../cli/late-findings.ts'
import { acceptsWarning, formatAcceptance, unusedAcceptanceRule } from '../lib/definition/accepted-warnings.ts'
import { wrapLines } from '../lib/wrap-lines.ts'

export interface CheckCommandOptions extends LabCommandOptions {
  /** Also validate the rendered files with the daemons' own config checkers. */
  readonly daemons?: boolean
  /** Treat a checker that is not installed as an error. */
  readonly requireCheckers?: boolean
}

/** Prints the problems and the status of the requirements. Returns 1 if any problem is an error. */
export async function runCheckCommand(options: CheckCommandOptions, terminal: TerminalOutput): Promise<ExitCode> {
  const folder = resolve(options.lab)
  const repoRoot = findRepoRoot(folder)
  const { definition, requirements, advice } = await runChecks(
    folder,
    repoRoot,
    await loadServiceRenderers(repoRoot),
    options,
  )
  const { problems } = definition
  const exit = problems.some(({ severity }) => severity === 'error') ? 1 : 0
  const formatText = () =>
    formatLabProblemsForTerminal(definition, terminal) +
    wrapLines(
      `${formatSummary(definition)}${formatLabRequirementsStatus(requirements ?? [])}${formatServiceRecommendations(advice)}`,
      terminal.wrapColumns ?? Infinity,
    )
  const document = { format: 1, lab: definition.lab?.name ?? null, files: definition.files, problems, requirements }
  printResult(terminal, options.json && document, formatText, exit)
  terminal.show?.(problems)
  return exit
}

interface CheckResult {
  readonly definition: LabDefinitionWithProblems
  /** Null if the lab has errors, because the requirements cannot be evaluated then. */
  readonly requirements: readonly AvailabilityRequirementReport[] | null
  readonly advice: readonly Problem[]
}

async function runChecks(
  folder: string,
  repoRoot: string,
  renderers: readonly Renderer[],
  options: CheckCommandOptions,
): Promise<CheckResult> {
  const { definition, rendering, sources } = await renderLabFolder(folder, repoRoot, renderers)
  if (definition.lab === null || rendering === null) return { definition, requirements: null, advice: [] }
  const { lab } = definition
  const withLateFindings = await addLateFindings({ lab, definition, rendering, sources }, repoRoot, renderers)
  const fromDaemons = await daemonCheckFindings(lab, rendering, options)
  const checked =
    fromDaemons.length === 0 ? withLateFindings.definition : withLateFindings.definition.withFindings(fromDaemons)
  // Advice is given only once all errors are fixed.
  const advice = checked.lab === null ? [] : collectFaultToleranceAdvice(lab, definition.requirements, renderers)
  return {
    definition: checked,
    requirements: buildLabRequirementReports(withLateFindings.evaluated, definition.locate),
    advice: advice.map(definition.locate),
  }
}

async function daemonCheckFindings(
  lab: Lab,
  rendering: LabRendering,
  { daemons = false, requireCheckers = false }: CheckCommandOptions,
): Promise<readonly Finding[]> {
  if (!daemons && !requireCheckers) return []
  const { runDaemonConfigCheckersLocally } = await import('../lib/deploy/daemon-checks.ts')
  return await runDaemonConfigCheckersLocally(lab, rendering, requireCheckers)
}

function formatSummary({ lab, files, problems, warnings, acceptances }: LabDefinitionWithProblems): string {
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
