/** Checks a lab against its requirements, and against the recommendations of its services. Pure. */
import {
  warningFinding,
  errorFinding,
  type Finding,
  type Lab,
  type Renderer,
  type RequirementVerdict,
} from '../../../renderers/renderer.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import type { LabRequirement } from '../definition/definition.ts'
import { asMap } from '../../../renderers/shared/collections.ts'
import { enabledRenderers } from '../definition/service-settings.ts'
import { builtinRequirementChecks, createRequirementContext, type RequirementContext } from './requirement-checks.ts'

export interface EvaluatedLabRequirement extends LabRequirement {
  /**
   * Whether the requirement is met. A "wont" requirement states what the lab should not do, so it is met if its check
   * fails.
   */
  readonly kept: boolean
  /** What the check found, as a sentence without a full stop. */
  readonly found: string
  readonly help: string
}

/** Returns the results in the order of the requirements. */
export function evaluateLabRequirements(
  requirements: readonly LabRequirement[],
  lab: Lab,
  rendering: LabRendering,
  renderers: readonly Renderer[],
): readonly EvaluatedLabRequirement[] {
  const context = createRequirementContext(lab, rendering, renderers)
  return requirements.map((requirement) => {
    const { holds, found, help } = runCheck(requirement, context, renderers)
    const isWont = requirement.priority === 'wont'
    return { ...requirement, kept: holds !== isWont, found, help: isWont ? wontHelp : help }
  })
}

const wontHelp = "undo the change that added this, or change the requirement's priority"

function runCheck(
  { check, argument }: LabRequirement,
  context: RequirementContext,
  renderers: readonly Renderer[],
): RequirementVerdict {
  if (Object.hasOwn(builtinRequirementChecks, check)) {
    // The cast is safe because the schema has validated the argument for this check.
    return builtinRequirementChecks[check as keyof typeof builtinRequirementChecks](argument as never, context)
  }
  const serviceCheck = renderers.find(({ checks = {} }) => Object.hasOwn(checks, check))?.checks?.[check]
  if (serviceCheck === undefined)
    throw new Error(`the schema allows the check "${check}", but no renderer implements it`)
  return serviceCheck.verdict(context.lab, argument)
}

/**
 * Reports unmet requirements by priority. A "must" gives an error on its line, a "should" or "wont" gives a warning,
 * and a "could" gives no finding.
 */
export function unmetRequirementFindings(evaluated: readonly EvaluatedLabRequirement[]): readonly Finding[] {
  const unmet = evaluated.filter(({ kept, priority }) => !kept && priority !== 'could')
  return unmet.map(({ priority, text, found, help, at }) => {
    const requirement = `the requirement "${text.replace(/\.$/, '')}"`
    if (priority === 'wont') {
      const message = `${requirement} has the priority "wont", but the lab meets it (${found})`
      return { ...warningFinding('wont-came-true', at, message, help), subject: text }
    }
    const message = `${requirement} is not met: ${found}`
    if (priority === 'must') return errorFinding('must-fails', at, message, help)
    return { ...warningFinding('should-fails', at, message, help), subject: text }
  })
}

/**
 * Collects the services' recommendations for the lab. If a recommendation needs a second network but a requirement
 * restricts the service to one, the help text says to remove that requirement. Pure.
 */
export function collectFaultToleranceAdvice(
  lab: Lab,
  requirements: readonly LabRequirement[],
  renderers: readonly Renderer[],
): readonly Finding[] {
  const running = enabledRenderers(lab, renderers)
  return running.flatMap(({ service, advice }) => {
    const isRestricted = requirements.some(
      ({ check, argument }) => check === 'network' && asMap(argument)['onlyFor'] === service,
    )
    const cost = isRestricted ? `, and remove "onlyFor: ${service}" from requirements.yaml` : ''
    return (advice?.(lab) ?? []).map(({ takesNetwork, ...finding }) =>
      takesNetwork === true ? { ...finding, help: `${finding.help}${cost}` } : finding,
    )
  })
}
