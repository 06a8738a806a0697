/** The problems that `check` reports besides those of loading the lab. */
import { existsSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import type { Finding, Lab, Renderer } from '../../renderers/renderer.ts'
import type { ValidLab } from '../lib/bundle/load-lab.ts'
import { findUnusedAcceptances } from '../lib/definition/accepted-warnings.ts'
import type { LabDefinition } from '../lib/definition/definition.ts'
import { secretsFileName } from '../lib/definition/secrets-file.ts'
import { evaluateLabRequirements, unmetRequirementFindings } from '../lib/analysis/evaluate-requirements.ts'
import type { LabLocation } from './lab-folder.ts'

export interface CheckedLab {
  readonly definition: LabDefinition
  readonly evaluated: ReturnType<typeof evaluateLabRequirements>
}

export async function addLateFindings(loaded: ValidLab & Omit<LabLocation, 'folder'>): Promise<CheckedLab> {
  const { lab, definition, rendering, repoRoot, renderers } = loaded
  const evaluated = evaluateLabRequirements(definition.requirements, lab, rendering, renderers)
  const findings = [
    ...unmetRequirementFindings(evaluated),
    ...(await secretProblems(loaded, renderers)),
    ...(await scheduleProblems(lab, repoRoot)),
  ]
  const warnings = findings.filter(({ severity }) => severity === 'warning')
  const unused = findUnusedAcceptances(definition.acceptances, [...definition.warnings, ...warnings])
  const unusedForFaults = await faultAcceptanceProblems(loaded, renderers)
  return { definition: definition.withFindings([...findings, ...unused, ...unusedForFaults]), evaluated }
}

async function faultAcceptanceProblems(loaded: ValidLab, renderers: readonly Renderer[]): Promise<readonly Finding[]> {
  if (loaded.lab.acceptedFaults === undefined) return []
  const { findUnusedFaultAcceptances } = await import('../lib/procedures/status/faults/unused-acceptances.ts')
  return findUnusedFaultAcceptances(loaded.definition.acceptances, loaded.rendering, renderers)
}

async function secretProblems(loaded: ValidLab, renderers: readonly Renderer[]): Promise<readonly Finding[]> {
  if (!loaded.sources.some(({ path }) => path === secretsFileName)) return []
  const { findUnsetSecrets } = await import('../lib/secrets/audit.ts')
  const { addSecretGeneration } = await import('../lib/secrets/generation.ts')
  const declared = addSecretGeneration(loaded.rendering.secrets, loaded.lab, renderers)
  const { secrets } = loaded.definition
  const serviceFindings = renderers.flatMap((renderer) => renderer.secretProblems?.(loaded.lab, secrets.sizes) ?? [])
  return [...findUnsetSecrets(secrets, declared), ...serviceFindings]
}

async function scheduleProblems({ upkeep }: Lab, repoRoot: string): Promise<readonly Finding[]> {
  if (upkeep?.window === undefined) return []
  const { findUpkeepCronProblems, upkeepWorkflowPath } = await import('../lib/repository/upkeep-schedule.ts')
  const path = resolve(repoRoot, upkeepWorkflowPath)
  return findUpkeepCronProblems(upkeep.window, existsSync(path) ? readFileSync(path, 'utf8') : null)
}
