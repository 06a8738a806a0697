/** Formats the status of a lab's requirements, and the recommendations of its services, for a terminal. */
import { warningFinding, type Finding } from '../../../../renderers/renderer.ts'
import type { EvaluatedLabRequirement } from '../../analysis/evaluate-requirements.ts'
import type { Problem } from '../../definition/problem.ts'

/** One requirement in the output of `check --json`. */
export interface RequirementReport extends Pick<
  EvaluatedLabRequirement,
  'priority' | 'text' | 'check' | 'kept' | 'found'
> {
  readonly file: string
  readonly line: number
}

/** Adds the file and line where each requirement is declared. */
export function buildLabRequirementReports(
  evaluated: readonly EvaluatedLabRequirement[],
  located: (finding: Finding) => Problem,
): readonly RequirementReport[] {
  return evaluated.map(({ priority, text, check, kept, found, at }) => {
    const { file, line } = located(warningFinding('requirement', at, found, ''))
    return { priority, text, check, kept, found, file, line }
  })
}

/**
 * Shows how many "must" requirements are met, and lists the unmet "could" requirements. Other violations are reported
 * as problems. Empty if there are no requirements.
 */
export function formatLabRequirementsStatus(reports: readonly RequirementReport[]): string {
  if (reports.length === 0) return ''
  const unmetOptional = reports.filter(({ priority, kept }) => priority === 'could' && !kept)
  const lines = unmetOptional.map(({ text, found }) => `  optional, not met: ${text.replace(/\.$/, '')} (${found})\n`)
  return `requirements: ${formatMandatoryRequirementsMet(reports)}\n${lines.join('')}`
}

/** For example "6 of 6 mandatory met". */
export function formatMandatoryRequirementsMet(reports: readonly RequirementReport[]): string {
  const mandatory = reports.filter(({ priority }) => priority === 'must')
  return `${mandatory.filter(({ kept }) => kept).length} of ${mandatory.length} mandatory met`
}

/** Lists optional recommendations for services, each with its source line. Empty if there are none. */
export function formatServiceRecommendations(advice: readonly Problem[]): string {
  const lines = advice.map(({ file, line, message, help }) => `  ${file}:${line}  ${message}\n    help: ${help}\n`)
  return lines.length === 0 ? '' : `optional recommendations:\n${lines.join('')}`
}
