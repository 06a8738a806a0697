import type { ImportFact } from '../../../renderers/renderer.ts'

export type FactOfKind<K extends ImportFact['kind']> = Extract<ImportFact, { kind: K }>

export function filterFactsByKind<K extends ImportFact['kind']>(
  facts: readonly ImportFact[],
  kind: K,
): readonly FactOfKind<K>[] {
  return facts.filter((fact): fact is FactOfKind<K> => fact.kind === kind)
}
