import type { ImportFact } from '../../../renderers/renderer.ts'

export type ImportFactOfKind<K extends ImportFact['kind']> = Extract<ImportFact, { kind: K }>

export function filterImportFactsByKind<K extends ImportFact['kind']>(
  facts: readonly ImportFact[],
  kind: K,
): readonly ImportFactOfKind<K>[] {
  return facts.filter((fact): fact is ImportFactOfKind<K> => fact.kind === kind)
}
