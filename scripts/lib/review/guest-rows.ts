/** Folds the steps that make the same change to different guests. Each guest has a part and a file of its own. */
import { unique } from '../../../renderers/shared/collections.ts'
import { parseGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import { parseGuestPartId } from '../../../renderers/shared/guests/part-id.ts'
import { sanitizeForDisplay } from '../../../renderers/shared/display-value.ts'
import { batchPrefix, type RolloutTableRow } from './rollout-rows.ts'
import { abbreviateNames } from './lists.ts'

/** Any other row stays as it is. A folded row has `folded`, and takes the place of its first guest. */
export function foldGuestRows(rows: readonly RolloutTableRow[]): readonly RolloutTableRow[] {
  const groups = Map.groupBy(rows, (row) => {
    if (parseGuestPartId(row.part) === null || row.changes.length !== 1) return row
    const votes = row.steps[0]!.groups.filter(({ kind, external }) => kind === 'quorum' || external !== undefined)
    return JSON.stringify([describeExtent(row), generalizeActions(row), votes, row.interrupts.length > 0])
  })
  return [...groups.values()].map((same) => (same.length === 1 ? same[0]! : mergeGuestRows(same)))
}

function mergeGuestRows(folded: readonly RolloutTableRow[]): RolloutTableRow {
  const first = folded[0]!
  const names = folded.map(({ part }) => sanitizeForDisplay(parseGuestPartId(part) ?? part)).join(', ')
  const guests = names.length > 40 ? `${folded.length} guests` : names
  return {
    wave: first.wave,
    steps: folded.flatMap(({ steps }) => steps).toSorted((a, b) => a.id - b.id),
    part: guests,
    hosts: unique(folded.flatMap(({ hosts }) => hosts)),
    changes: [`settings of ${guests} ${describeExtent(first)}`],
    actions: generalizeActions(first),
    interrupts: mergeInterruptions(folded.flatMap(({ interrupts }) => interrupts)),
    folded,
  }
}

/** What follows the path, such as "~2 lines". */
function describeExtent({ changes: [change = ''] }: RolloutTableRow): string {
  return change.slice(change.indexOf(' ') + 1)
}

/** For example "qm reboot VMID". */
export function generalizeActions({ steps, actions }: RolloutTableRow): readonly string[] {
  const vmid = parseGuestConfigPath(steps[0]?.writes[0]?.changes[0]?.path ?? '')?.vmid
  return actions.map((action) => action.replace(new RegExp(` ${vmid}\\b`), ' VMID'))
}

/** One line for each kind of interruption. The number of waves shows which steps run together. */
function mergeInterruptions(lines: readonly string[]): readonly string[] {
  const parsed = lines.filter((line) => !line.startsWith(batchPrefix)).map((line) => line.split(/(?<=^\S+): /))
  return [...Map.groupBy(parsed, (parts) => parts.at(-1))].map(([what = '', same]) => {
    const hosts = unique(same.flatMap((parts) => parts.slice(0, -1)))
    return hosts.length === 0 ? what : `${abbreviateNames(hosts)}: ${what}`
  })
}
