/** check: everything that is wrong with a lab, at once. */
import { existsSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { secretsFile } from './lib/definition/secrets-file.ts'
import { adviceOn } from './lib/analysis/advice.ts'
import { evaluate, requirementFindings } from './lib/analysis/evaluate.ts'
import { renderFolder } from './lib/bundle/lab-rendering.ts'
import type { Rendering } from './lib/bundle/rendering.ts'
import type { Definition } from './lib/definition/definition.ts'
import type { Problem } from './lib/definition/problem.ts'
import { loadRenderers } from './lib/definition/registry.ts'
import { reportProblems } from './lib/definition/report.ts'
import type { Exit } from './lib/failure.ts'
import { adviceText } from './lib/review/text/advice-text.ts'
import { requirementReports, requirementsText, type RequirementReport } from './lib/review/text/requirements-text.ts'
import { repoRootOf } from './lib/roots.ts'
import type { Finding, Lab, Renderer } from '../renderers/renderer.ts'
import type { Terminal } from './cli/terminal.ts'
import { plural } from './lib/plural.ts'
import type { LabOptions } from './cli/options.ts'

export interface CheckOptions extends LabOptions {
  /** The lab's folder, relative to the working directory. */
  /** Whether the daemons' own checkers look at the files, too. */
  readonly daemons?: boolean
  /** Whether each of them has to be there. */
  readonly requireCheckers?: boolean
}

/** Prints the problems, or that there are none, and what became of the requirements; 1 where one of the problems is an error. */
export async function check(options: CheckOptions, terminal: Terminal): Promise<Exit> {
  const folder = resolve(options.lab)
  const repoRoot = repoRootOf(folder)
  const { definition, requirements, advice } = await checked(folder, repoRoot, await loadRenderers(repoRoot), options)
  const { problems } = definition
  terminal.out(
    options.json
      ? asJson(definition, requirements)
      : `${asText(definition, terminal.colour)}${requirementsText(requirements ?? [])}${adviceText(advice)}`,
  )
  terminal.show?.(problems)
  return problems.some(({ severity }) => severity === 'error') ? 1 : 0
}

interface Checked {
  readonly definition: Definition
  /** Null: the lab has errors, so that nobody can say. */
  readonly requirements: readonly RequirementReport[] | null
  readonly advice: readonly Problem[]
}

async function checked(
  folder: string,
  repoRoot: string,
  renderers: readonly Renderer[],
  options: CheckOptions,
): Promise<Checked> {
  const { definition, rendering, sources } = await renderFolder(folder, repoRoot, renderers)
  if (definition.lab === null || rendering === null) return { definition, requirements: null, advice: [] }
  const evaluated = evaluate(definition.requirements, definition.lab, rendering, renderers)
  const reports = requirementReports(evaluated, definition.located)
  const findings = [
    ...requirementFindings(evaluated),
    ...(sources.some(({ path }) => path === secretsFile) ? await secretProblems(definition, rendering, renderers) : []),
    ...(await scheduleProblems(definition.lab, repoRoot)),
    ...(await refusals(definition.lab, rendering, options)),
  ]
  const { lab } = definition
  // What is wrong comes first.
  const isSound = !findings.some(({ severity }) => severity === 'error')
  const advice = isSound ? adviceOn(lab, definition.requirements, renderers).map(definition.located) : []
  return { definition: definition.withFindings(findings), requirements: reports, advice }
}

async function secretProblems(
  { lab, secrets }: Definition,
  rendering: Rendering,
  renderers: readonly Renderer[],
): Promise<readonly Finding[]> {
  const { findUnsetSecrets } = await import('./lib/secrets/audit.ts')
  const own = lab === null ? [] : renderers.flatMap((renderer) => renderer.secretProblems?.(lab, secrets.sizes) ?? [])
  return [...findUnsetSecrets(secrets, rendering.secrets), ...own]
}

async function scheduleProblems({ upkeep }: Lab, repoRoot: string): Promise<readonly Finding[]> {
  if (upkeep?.window === undefined) return []
  const { findScheduleProblems, upkeepWorkflow } = await import('./lib/repository/upkeep-schedule.ts')
  const path = resolve(repoRoot, upkeepWorkflow)
  return findScheduleProblems(upkeep.window, existsSync(path) ? readFileSync(path, 'utf8') : null)
}

/** What the daemons' checkers find. */
async function refusals(
  lab: Lab,
  rendering: Rendering,
  { daemons = false, requireCheckers = false }: CheckOptions,
): Promise<readonly Finding[]> {
  if (!daemons && !requireCheckers) return []
  const { runCheckers } = await import('./lib/deployment/checkers.ts')
  return await runCheckers(lab, rendering, requireCheckers)
}

function asJson({ lab, files, problems }: Definition, requirements: Checked['requirements']): string {
  return `${JSON.stringify({ format: 1, lab: lab?.name ?? null, files, problems, requirements }, null, 2)}\n`
}

function asText(definition: Definition, colour: boolean): string {
  const report = reportProblems(definition, { colour })
  const { lab, files } = definition
  if (lab === null) return report
  const summary = `lab ${lab.name}: ${contents(lab)} in ${plural(files, 'file')}`
  return report === '' ? `${summary}; no problems\n` : `${report}${summary}; nothing has to be fixed\n`
}

function contents(lab: Lab): string {
  const hosts = Object.values(lab.hosts)
  const nodes = hosts.filter(({ kind }) => kind === 'node').length
  const services = Object.keys(lab.services).length
  return [plural(nodes, 'node'), plural(hosts.length - nodes, 'guest'), plural(services, 'service')].join(', ')
}
