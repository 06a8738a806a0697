/** What services would do better with, and what that costs the lab. Pure. */
import type { Finding, Lab, Renderer } from '../../../renderers/renderer.ts'
import type { Requirement } from '../definition/requirement.ts'
import type { AskedNetwork } from './network-check.ts'

/** A service that has to keep to one network cannot take a second one: then the requirement that says so is part of the cost. */
export function adviceOn(
  lab: Lab,
  requirements: readonly Requirement[],
  renderers: readonly Renderer[],
): readonly Finding[] {
  const running = renderers.filter(({ service }) => Object.hasOwn(lab.services, service))
  return running.flatMap(({ service, advice }) => {
    const against = requirements.find(
      ({ check, asked }) => check === 'network' && (asked as unknown as AskedNetwork).onlyFor === service,
    )
    const cost = against === undefined ? '' : `, and "onlyFor: ${service}" in requirements.yaml has to go`
    return (advice?.(lab) ?? []).map(({ takesNetwork, ...finding }) =>
      takesNetwork === true ? { ...finding, help: `${finding.help}${cost}` } : finding,
    )
  })
}
