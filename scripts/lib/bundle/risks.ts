import type { Risk } from '../../../renderers/renderer.ts'
import type { Rendering } from './rendering.ts'

/** What the parts of a lab take on, each with the host that is asked about it. */
export function risksOf({ hosts }: Rendering): readonly (Risk & { readonly host: string })[] {
  return Object.values(hosts).flatMap(({ host, parts }) =>
    parts.flatMap(({ risk }) => (risk === undefined ? [] : [{ ...risk, host }])),
  )
}
