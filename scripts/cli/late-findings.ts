/** The problems that `check` reports besides those of loading the lab. */
import { existsSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import type { Finding, Lab, Renderer } from '../../renderers/renderer.ts'
import type { ValidLab } from '../lib/bundle/load-lab.ts'
import type { LabRendering } from '../lib/bundle/rendering.ts'
import { findUnusedAcceptances } from '../lib/definition/accepted-warnings.ts'
import type { LabDefinitionWithProblems } from '../lib/definition/definition.ts'
import { secretsFileName } from '../lib/definition/secrets-file.ts'
import { evaluateLabRequirements, unmetRequirementFindings } from '../lib/analysis/evaluate-requirements.ts'

export interface CheckedLab {
  readonly definition: LabDefinitionWithProblems
  readonly evaluated: ReturnType<typeof evaluateLabRequirements>
}

export async function addLateFindings(
  { lab, definition, rendering, sources }: ValidLab,
  repoRoot: string,
  renderers: readonly Renderer[],
): Promise<CheckedLab> {
  const evaluated = evaluateLabRequirements(definition.requirements, lab, rendering, renderers)
  const findings = [
    ...unmetRequirementFindings(evaluated),
    ...(sources.some(({ path }) => path === secretsFileName)
      ? await secretProblems(definition, rendering, renderers)
      : []),
    ...(await scheduleProblems(lab, repoRoot)),
  ]
  const unused = findUnusedAcceptances(definition.acceptances, [
    ...definition.warnings,
    ...findings.filter(({ severity }) => severity === 'warning'),
  ])
  return { definition: definition.withFindings([...findings, ...unused]), evaluated }
}

async function secretProblems(
  { lab, secrets }: LabDefinitionWithProblems,
  rendering: LabRendering,
  renderers: readonly Renderer[],
): Promise<readonly Finding[]> {
  const { findUnsetSecrets } = await import('../lib/secrets/audit.ts')
  const serviceFindings =
    lab === null ? [] : renderers.flatMap((renderer) => renderer.secretProblems?.(lab, secrets.sizes) ?? [])
  return [...findUnsetSecrets(secrets, rendering.secrets), ...serviceFindings]
}

async function scheduleProblems({ upkeep }: Lab, repoRoot: string): Promise<readonly Finding[]> {
  if (upkeep?.window === undefined) return []
  const { findUpkeepCronProblems, upkeepWorkflowPath } = await import('../lib/repository/upkeep-schedule.ts')
  const path = resolve(repoRoot, upkeepWorkflowPath)
  return findUpkeepCronProblems(upkeep.window, existsSync(path) ? readFileSync(path, 'utf8') : null)
}
