/** Reads, validates and renders a lab folder, and collects all problems. Every command starts here. */
import { relative, sep } from 'node:path'
import type { Lab, Renderer } from '../../../renderers/renderer.ts'
import { parseAndValidateLab, type LabDefinition, type ValidationOptions } from '../definition/definition.ts'
import {
  formatErrorAndWarningCounts,
  formatLabProblems,
  type Problem,
  type LabProblemDisplayOptions,
} from '../definition/problem.ts'
import { vrrpPasswordLengthErrors } from '../definition/secrets-file.ts'
import { readLabSourceFiles, type LabSourceFile } from '../definition/read-sources.ts'
import { failed } from '../failure.ts'
import { listRenderedGroups } from './list-groups.ts'
import { renderLab, type LabWithRendering } from './render.ts'
import type { LabRendering } from './rendering.ts'
import { findExampleValues } from '../definition/rules/example-values.ts'

/** The output to which problems are reported. */
export interface LabProblemReporter extends LabProblemDisplayOptions {
  note(text: string): void
  /** If false, nothing is printed for a lab that only has warnings. */
  readonly warnings?: boolean
  /** Hides these plaintext secrets of the lab in all further output. */
  readonly hideValues?: ((values: readonly string[]) => void) | undefined
  /** Called with the errors, which are also printed. */
  show?(problems: readonly Problem[]): void
}

export interface LoadedLab {
  readonly sources: readonly LabSourceFile[]
  /** Includes the problems found during rendering. */
  readonly definition: LabDefinition
  /** Null if any problem is an error. */
  readonly rendering: LabRendering | null
}

export interface ValidLab extends LoadedLab {
  readonly lab: Lab
  readonly rendering: LabRendering
}

export interface LoadOptions extends ValidationOptions {
  /** See `renderLab`. */
  readonly before?: LabWithRendering
}

/**
 * Reads, validates and renders the lab in a folder. File names in problems are relative to `repoRoot`. Throws a
 * FailureError if there is no lab.
 */
export async function renderLabFolder(
  labFolder: string,
  repoRoot: string,
  renderers: readonly Renderer[],
  options: LoadOptions = {},
): Promise<LoadedLab> {
  const sources = readLabSourceFiles(labFolder)
  const labPath = relative(repoRoot, labFolder).split(sep).join('/')
  const parsed = parseAndValidateLab(sources, labPath, renderers, options)
  const { lab } = parsed
  if (lab === null) return { sources, definition: parsed, rendering: null }
  const { rendering, findings } = renderLab(lab, renderers, parsed.secrets.fingerprints, options.before)
  const groups = listRenderedGroups(rendering)
  const definition = parsed.withFindings([
    ...findings,
    ...findExampleValues(lab, parsed.definitionFiles, options.isLenient === true),
    ...renderers.flatMap((renderer) => renderer.groupProblems?.(lab, groups) ?? []),
    ...renderers.flatMap((renderer) => renderer.secretConflicts?.(lab, Object.keys(parsed.secrets.sizes)) ?? []),
    ...vrrpPasswordLengthErrors(parsed.secrets.sizes, rendering.secrets),
  ])
  return { sources, definition, rendering: definition.lab === null ? null : rendering }
}

/** Like `loadValidLabOrThrow`, but returns only the rendering. */
export async function renderLabOrThrow(...args: Parameters<typeof loadValidLabOrThrow>): Promise<LabRendering> {
  return (await loadValidLabOrThrow(...args)).rendering
}

/**
 * Like `renderLabFolder`, for commands that need a valid lab. Reports the problems and throws a FailureError (exit 1)
 * if there are errors.
 */
export async function loadValidLabOrThrow(
  labFolder: string,
  repoRoot: string,
  renderers: readonly Renderer[],
  report: LabProblemReporter,
  options: LoadOptions = {},
): Promise<ValidLab> {
  return requireValidLab(await renderLabFolder(labFolder, repoRoot, renderers, options), labFolder, report)
}

/** Like `loadValidLabOrThrow`, for a lab that has been loaded. */
export function requireValidLab(loaded: LoadedLab, labFolder: string, report: LabProblemReporter): ValidLab {
  const { sources, definition, rendering } = loaded
  report.hideValues?.(definition.valuesToHide)
  const silent = definition.problems.length === 0 || (rendering !== null && report.warnings === false)
  if (!silent) report.note(formatLabProblems(definition, report))
  if (rendering !== null && definition.lab !== null) return { sources, lab: definition.lab, rendering, definition }
  const errors = definition.problems.filter(({ severity }) => severity === 'error')
  report.show?.(errors)
  throw failed('lab-invalid', labFolder, {
    what: `the lab has ${formatErrorAndWarningCounts(errors)}`,
    now: 'nothing was rendered or changed',
    next: 'fix the errors above, then try again',
    exit: 1,
  })
}
