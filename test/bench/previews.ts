/** The labs whose previews are compared by counted work. */
import { renderers } from '../../renderers/index.ts'
import {
  quorumCellsRenderer,
  generateSyntheticLab,
  type SyntheticLabOptions,
} from '../../scripts/lib/bench/synthetic-labs.ts'
import { measurePreviewStages, type PreviewStageTimes } from '../../scripts/lib/bench/preview-times.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'

export const previewRenderers = [...renderers, quorumCellsRenderer]
export const [smallHostCount, largeHostCount] = [75, 300]
/** A description of each change, and the edition of the lab that contains it. */
export const previewChanges = [
  ['of files outside any quorum', 1],
  ['of every VPN', 2],
] as const

type PreviewScenario = Pick<SyntheticLabOptions, 'shape'> & { readonly to: 1 | 2 }

export function measurePreviews(hosts: number, { shape, to }: PreviewScenario, now: () => number): PreviewStageTimes {
  // Clears the cache, which would otherwise still have the files shared with the previous lab.
  parseAndValidateLab([], 'lab', previewRenderers)
  const sides = [
    generateSyntheticLab({ hosts, shape, edition: 0 }),
    generateSyntheticLab({ hosts, shape, edition: to }),
  ] as const
  return measurePreviewStages(sides, previewRenderers, now)
}
