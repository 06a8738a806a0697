/** Checks a container's `idmap`. */
import { errorFinding, hostLabPath, type Finding } from '../../renderer.ts'
import { completeIdMap, parseIdRange, type IdRange } from '../../shared/guests/id-map.ts'
import type { VmOrContainerHost } from './select-guests.ts'

export function findIdMapProblems(host: VmOrContainerHost): readonly Finding[] {
  const { idmap, privileged, clone } = host.guest.create ?? {}
  if (idmap === undefined) return []
  const error = (message: string, help: string) => [
    errorFinding('idmap-invalid', hostLabPath(host, 'create', 'idmap'), message, help),
  ]
  if (privileged === true)
    return error(`${host.name} is privileged, so its IDs are not mapped`, 'remove "idmap" or "privileged"')
  if (clone !== undefined)
    return error(`${host.name} is a clone, and keeps the ID map of its template`, 'remove "idmap"')
  const lines = completeIdMap(idmap)
  for (const [index, line] of lines.entries()) {
    const range = parseIdRange(line)
    if (range.outside === 0)
      return error(`"${line}" would give the container the rights of root on the node`, 'use another ID of the node')
    if (Math.max(range.inside, range.outside) + range.count >= 2 ** 32)
      return error(`"${line}" goes beyond the largest ID`, 'use IDs up to 4294967294')
    const other = lines.slice(0, index).find((each) => doRangesOverlap(parseIdRange(each), range))
    if (other !== undefined)
      return error(
        `"${line}" overlaps with "${other}"`,
        'use each ID once; those that you do not list are 100000 plus the ID on the node',
      )
  }
  return []
}

function doRangesOverlap(a: IdRange, b: IdRange): boolean {
  return (
    a.kind === b.kind &&
    (['inside', 'outside'] as const).some((side) => a[side] < b[side] + b.count && b[side] < a[side] + a.count)
  )
}
