import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'
import type { Lab } from '../../renderers/renderer.ts'
import { parseValidLab } from '../definition/valid-lab.ts'

/** The labs that renderers are tested with, keyed by the name of their golden files. */
export const labFolders = {
  example: 'docs/examples/demo',
  pair: 'test/labs/pair',
  duo: 'test/labs/duo',
  watched: 'test/labs/watched',
  front: 'test/labs/front',
  office: 'test/labs/office',
  walled: 'test/labs/walled',
  trinity: 'test/labs/trinity',
  notified: 'test/labs/notified',
  basics: 'test/labs/basics',
  visited: 'test/labs/visited',
  certified: 'test/labs/certified',
  tunnel: 'test/labs/tunnel',
  remote: 'test/labs/remote',
  powered: 'test/labs/powered',
  battery: 'test/labs/battery',
  apps: 'test/labs/apps',
} as const

/** Loads a lab from this repository. Throws with the lab's problems if it has an error. */
export async function loadTestLab(name: keyof typeof labFolders): Promise<Lab> {
  const folder = new URL(`../../${labFolders[name]}`, import.meta.url).pathname
  return parseValidLab(readLabSourceFiles(folder))
}
