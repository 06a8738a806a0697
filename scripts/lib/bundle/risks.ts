import type { PartRisk } from '../../../renderers/renderer.ts'
import type { LabRendering } from './rendering.ts'

interface LocatedRisk extends PartRisk {
  readonly host: string
  readonly part: string
}

/** Lists the risks that the lab's parts declare, each with the host on which it is checked. */
export function listServicePartRisks({ hosts }: Pick<LabRendering, 'hosts'>): readonly LocatedRisk[] {
  return Object.values(hosts).flatMap(({ host, parts }) =>
    parts.flatMap(({ id, risk }) => (risk === undefined ? [] : [{ ...risk, host, part: id }])),
  )
}
