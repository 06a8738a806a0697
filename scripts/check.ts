/** `quorate check`: reports all problems of a lab in one run. */
import { existsSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { secretsFileName } from './lib/definition/secrets-file.ts'
import { collectFaultToleranceAdvice } from './lib/analysis/service-advice.ts'
import { evaluateLabRequirements, unmetRequirementFindings } from './lib/analysis/evaluate-requirements.ts'
import { renderLabFolder } from './lib/bundle/load-lab.ts'
import type { LabRendering } from './lib/bundle/rendering.ts'
import type { LabDefinitionWithProblems } from './lib/definition/definition.ts'
import type { Problem } from './lib/definition/problem.ts'
import { loadServiceRenderers } from './lib/definition/load-renderers.ts'
import { formatLabProblemsForTerminal } from './lib/definition/format-problems.ts'
import type { ExitCode } from './lib/failure.ts'
import { formatServiceRecommendations } from './lib/review/text/advice-text.ts'
import {
  buildLabRequirementReports,
  formatLabRequirementsStatus,
  type AvailabilityRequirementReport,
} from './lib/review/text/requirements-text.ts'
import { findRepoRoot } from './lib/roots.ts'
import type { Finding, Lab, Renderer } from '../renderers/renderer.ts'
import type { TerminalOutput } from './cli/terminal.ts'
import { pluralize } from './lib/plural.ts'
import type { LabCommandOptions } from './cli/options.ts'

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
  terminal.out(
    options.json
      ? formatJson(definition, requirements)
      : `${formatText(definition, terminal.colour)}${formatLabRequirementsStatus(requirements ?? [])}${formatServiceRecommendations(advice)}`,
  )
  terminal.show?.(problems)
  return problems.some(({ severity }) => severity === 'error') ? 1 : 0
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
  const evaluated = evaluateLabRequirements(definition.requirements, definition.lab, rendering, renderers)
  const reports = buildLabRequirementReports(evaluated, definition.locate)
  const findings = [
    ...unmetRequirementFindings(evaluated),
    ...(sources.some(({ path }) => path === secretsFileName)
      ? await secretProblems(definition, rendering, renderers)
      : []),
    ...(await scheduleProblems(definition.lab, repoRoot)),
    ...(await daemonCheckFindings(definition.lab, rendering, options)),
  ]
  const { lab } = definition
  // Advice is given only once all errors are fixed.
  const hasNoErrors = !findings.some(({ severity }) => severity === 'error')
  const advice = hasNoErrors
    ? collectFaultToleranceAdvice(lab, definition.requirements, renderers).map(definition.locate)
    : []
  return { definition: definition.withFindings(findings), requirements: reports, advice }
}

async function secretProblems(
  { lab, secrets }: LabDefinitionWithProblems,
  rendering: LabRendering,
  renderers: readonly Renderer[],
): Promise<readonly Finding[]> {
  const { findUnsetSecrets } = await import('./lib/secrets/audit.ts')
  const serviceFindings =
    lab === null ? [] : renderers.flatMap((renderer) => renderer.secretProblems?.(lab, secrets.sizes) ?? [])
  return [...findUnsetSecrets(secrets, rendering.secrets), ...serviceFindings]
}

async function scheduleProblems({ upkeep }: Lab, repoRoot: string): Promise<readonly Finding[]> {
  if (upkeep?.window === undefined) return []
  const { findUpkeepCronProblems, upkeepWorkflowPath } = await import('./lib/repository/upkeep-schedule.ts')
  const path = resolve(repoRoot, upkeepWorkflowPath)
  return findUpkeepCronProblems(upkeep.window, existsSync(path) ? readFileSync(path, 'utf8') : null)
}

async function daemonCheckFindings(
  lab: Lab,
  rendering: LabRendering,
  { daemons = false, requireCheckers = false }: CheckCommandOptions,
): Promise<readonly Finding[]> {
  if (!daemons && !requireCheckers) return []
  const { runDaemonConfigCheckersLocally } = await import('./lib/deployment/daemon-checks.ts')
  return await runDaemonConfigCheckersLocally(lab, rendering, requireCheckers)
}

function formatJson(
  { lab, files, problems }: LabDefinitionWithProblems,
  requirements: CheckResult['requirements'],
): string {
  return `${JSON.stringify({ format: 1, lab: lab?.name ?? null, files, problems, requirements }, null, 2)}\n`
}

function formatText(definition: LabDefinitionWithProblems, colour: boolean): string {
  const report = formatLabProblemsForTerminal(definition, { colour })
  const { lab, files } = definition
  if (lab === null) return report
  const summary = `lab ${lab.name}: ${summarizeLab(lab)} in ${pluralize(files, 'file')}`
  return report === '' ? `${summary}; no problems\n` : `${report}${summary}; no errors\n`
}

function summarizeLab(lab: Lab): string {
  const hosts = Object.values(lab.hosts)
  const nodes = hosts.filter(({ kind }) => kind === 'node').length
  const services = Object.keys(lab.services).length
  return [pluralize(nodes, 'node'), pluralize(hosts.length - nodes, 'guest'), pluralize(services, 'service')].join(', ')
}
