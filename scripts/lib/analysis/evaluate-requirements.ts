/** Checks a lab against its requirements. Pure. */
import {
  warningFinding,
  errorFinding,
  type Finding,
  type Lab,
  type Renderer,
  type RequirementVerdict,
} from '../../../renderers/renderer.ts'
import type { Rendering } from '../bundle/rendering.ts'
import type { Requirement } from '../definition/requirement.ts'
import { builtinRequirementChecks } from './requirement-checks.ts'
import { createRequirementContext, type RequirementContext } from './requirement-context.ts'

export interface EvaluatedRequirement extends Requirement {
  /** Whether the requirement is met. A "wont" is met if its check fails. */
  readonly kept: boolean
  /** What the check found, as a sentence without a full stop. */
  readonly found: string
  readonly help: string
}

/** Returns the results in the order of the requirements. */
export function evaluateRequirements(
  requirements: readonly Requirement[],
  lab: Lab,
  rendering: Rendering,
  renderers: readonly Renderer[],
): readonly EvaluatedRequirement[] {
  const context = createRequirementContext(lab, rendering, renderers)
  return requirements.map((requirement) => {
    const { holds, found, help } = runCheck(requirement, context, renderers)
    const isWont = requirement.priority === 'wont'
    return { ...requirement, kept: holds !== isWont, found, help: isWont ? wontHelp : help }
  })
}

const wontHelp = "undo the change that added this, or change the requirement's priority"

function runCheck(
  { check, asked }: Requirement,
  context: RequirementContext,
  renderers: readonly Renderer[],
): RequirementVerdict {
  if (Object.hasOwn(builtinRequirementChecks, check)) {
    // The cast is safe because the schema has validated the argument for this check.
    const builtin = builtinRequirementChecks[check as keyof typeof builtinRequirementChecks] as (
      value: unknown,
      checkContext: RequirementContext,
    ) => RequirementVerdict
    return builtin(asked, context)
  }
  const serviceCheck = renderers.flatMap(({ checks: all = {} }) => (Object.hasOwn(all, check) ? [all[check]] : []))[0]
  if (serviceCheck === undefined)
    throw new Error(`the schema allows the check "${check}", but no renderer implements it`)
  return serviceCheck.verdict(context.lab, asked)
}

/**
 * An unmet "must" is reported as an error on its line, and an unmet "should" or "wont" as a warning. A "could" produces
 * no finding.
 */
export function requirementFindings(evaluated: readonly EvaluatedRequirement[]): readonly Finding[] {
  return evaluated.flatMap(({ priority, text, kept, found, help, at }): readonly Finding[] => {
    if (kept || priority === 'could') return []
    const requirementText = text.replace(/\.$/, '')
    if (priority === 'wont')
      return [
        warningFinding(
          'wont-came-true',
          at,
          `the requirement "${requirementText}" has the priority "wont", but the lab meets it (${found})`,
          help,
        ),
      ]
    const message = `the requirement "${requirementText}" is not met: ${found}`
    return [
      priority === 'must'
        ? errorFinding('must-fails', at, message, help)
        : warningFinding('should-fails', at, message, help),
    ]
  })
}
