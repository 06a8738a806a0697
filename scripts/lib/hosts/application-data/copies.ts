/** Reads a host's records of the copies that it has made before updates, and of the failed attempts that it keeps. */
import { posix } from 'node:path'
import { compareStrings, unique } from '../../../../renderers/shared/collections.ts'
import { queryOrFail, type HostCommandRunner } from '../command-runner.ts'
import script from './copies.sh'
import { parseCount, parseDataDescription, splitSections, sumKib, type DataDescription } from './description.ts'

export interface CopyRecord extends DataDescription {
  readonly application: string
  readonly id: string
  /** "restoring" while a rollback is under way, and "failed" for the attempt that it has moved aside. */
  readonly state: 'copying' | 'saved' | 'restoring' | 'failed' | 'unknown'
  /** The step that made it. Empty outside a deployment. */
  readonly generation: string
  /** Set for the data that "quorate-app restore" has moved aside. */
  readonly isManual: boolean
  /** What the copy, or else the failed attempt, takes on the disk. */
  readonly kib: number
  /** What a failed attempt takes in each store. */
  readonly failedKib: ReadonlyMap<string, number>
}

const states = new Map<string, CopyRecord['state']>([
  ['copying', 'copying'],
  ['saved', 'saved'],
  ['undoing', 'restoring'],
  ['clearing', 'restoring'],
  ['returning', 'restoring'],
  ['undone', 'failed'],
])

/** Prints what `parseCopyRecords` reads. */
export const copyListScript: string = script.text

/** The oldest first. Throws a FailureError if the host does not answer. */
export async function readCopyRecords(
  commands: Pick<HostCommandRunner, 'query'>,
  host: string,
): Promise<readonly CopyRecord[]> {
  const what = `listing the copies of applications on ${host}`
  return parseCopyRecords(await queryOrFail(commands, host, ['sh', '-c', copyListScript], what))
}

export function parseCopyRecords(output: string): readonly CopyRecord[] {
  const records = splitSections(output, 'copy').map((rows) => {
    const [, application = '', id = '', marker = ''] = rows[0]!
    const find = (kind: string) => rows.find(([first]) => first === kind)
    const description = parseDataDescription(rows)
    const state = states.get(marker) ?? 'unknown'
    const kib = state === 'failed' ? parseCount(find('failed-size')?.[1]) : sumKib(description.items)
    const generation = find('step')?.[1] ?? ''
    const shares = rows.filter(([first]) => first === 'failed-in')
    const failedKib = new Map(shares.map(([, size, store = '']) => [store, parseCount(size)]))
    const isManual = find('manual') !== undefined
    return { ...description, application, id, state, generation, isManual, kib, failedKib }
  })
  return records.toSorted((a, b) => compareStrings(a.id, b.id))
}

/** One folder for each file system that has some of the data. */
export function locateFailedAttempt({ application, id, items }: CopyRecord): readonly string[] {
  return unique(items.map(({ store }) => posix.join(store, application, id, 'failed')))
}
