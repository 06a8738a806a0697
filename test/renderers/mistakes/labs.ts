/** The labs that mistakes start from, besides the small lab. */
import { parse } from 'yaml'
import { readLabSourceFiles } from '../../../scripts/lib/definition/read-sources.ts'
import type { LabValues } from '../../settings/lab-files.ts'
import { labFolders } from '../lab-folder.ts'

export { everydayLab as everyday } from '../../review/everyday-lab.ts'

/** Leaves out the requirements, which take long to evaluate. */
function readLab(name: keyof typeof labFolders): LabValues {
  const sources = readLabSourceFiles(new URL(`../../../${labFolders[name]}`, import.meta.url).pathname)
  return Object.fromEntries(
    sources
      .filter(({ path }) => path !== 'requirements.yaml')
      .map(({ path, text }) => [path, path.startsWith('files/') ? text : parse(text)]),
  )
}

export const basics = readLab('basics')
export const certified = readLab('certified')
export const duo = readLab('duo')
export const example = readLab('example')
export const front = readLab('front')
export const office = readLab('office')
export const pair = readLab('pair')
export const remote = readLab('remote')
export const trinity = readLab('trinity')
export const tunnel = readLab('tunnel')
export const visited = readLab('visited')
export const walled = readLab('walled')
export const watched = readLab('watched')
