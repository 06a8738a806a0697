import type { PortOrRange } from '../renderer.ts'
import type { FirewallService } from './schema.ts'

export type FirewallFlowDefinition = NonNullable<FirewallService['flows']>[string]

/** A port or a port range as written in the lab, for example 443 or "8000-8010". */
export type PortOrRangeDefinition = NonNullable<FirewallFlowDefinition['tcp']>[number]

export function parsePortOrRange(definition: PortOrRangeDefinition): PortOrRange {
  if (typeof definition === 'number') return definition
  const [first = 0, last = first] = definition.split('-').map(Number)
  return [first, last]
}
