import type { PartRisk } from '../../../renderers/renderer.ts'
import type { LabRendering } from './rendering.ts'

/** Lists the risks that the lab's parts declare, each with the host on which it is checked. */
export function listServicePartRisks({ hosts }: LabRendering): readonly (PartRisk & { readonly host: string })[] {
  return Object.values(hosts).flatMap(({ host, parts }) =>
    parts.flatMap(({ risk }) => (risk === undefined ? [] : [{ ...risk, host }])),
  )
}
