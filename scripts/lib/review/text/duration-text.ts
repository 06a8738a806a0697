/** Puts an estimate into words. The result is safe in Markdown and HTML, because a pull request's author controls it. */
import { pluralize, joinWithAnd } from '../../../../renderers/shared/words.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { DurationEstimate, VariableWork } from '../../rollout/typical-times.ts'
import { isSafeText } from '../headline.ts'

const maxNames = 3

/** In the order in which they are listed. */
const descriptions: Readonly<Record<VariableWork['kind'], (subjects: readonly string[]) => string>> = {
  'earlier-run': () => 'the unfinished work of an earlier run',
  'running-task': (nodes) => `the running tasks on ${nameOrCount(nodes, 'node')}`,
  'image-download': ({ length }) => `the download of ${pluralize(length, 'image')} (if missing)`,
  'template-download': ({ length }) => `the download of ${pluralize(length, 'template')} (if missing)`,
  'update-download': () => 'the download of the packages',
  'data-copy': (names) => `the copy of the data of ${nameOrCount(names, 'application')}`,
  'disk-import': (guests) => `the disk import for ${nameOrCount(guests, 'guest')}`,
  clone: (guests) => `the cloning of ${nameOrCount(guests, 'guest')}`,
  backup: (guests) => `the backup of ${nameOrCount(guests, 'guest')}`,
  restore: (guests) => `the restore of ${nameOrCount(guests, 'guest')}`,
  migration: (guests) => `the migration of ${nameOrCount(guests, 'guest')}`,
  drain: (nodes) => `any migration of guests off ${nameOrCount(nodes, 'node')} and back`,
  replication: () => 'any pending replication',
  'ceph-recovery': () => "Ceph's recovery",
  packages: (hosts) => `the package installation on ${nameOrCount(hosts, 'host')}`,
  'realm-sync': ({ length }) => `the synchronisation of ${pluralize(length, 'realm')}`,
  'service-task': () => 'any tasks that are due',
  deployment: () => 'the deployment that follows',
}

/** For example "about 4 min, plus the download of 1 image and the migration of wiki". */
export function formatDurationEstimate({ seconds, plus = [] }: DurationEstimate): string {
  const byKind = Map.groupBy(plus, ({ kind }) => kind as string)
  const known = Object.entries(descriptions).flatMap(([kind, describe]) => {
    const subjects = byKind.get(kind)?.map(({ subject }) => subject)
    return subjects === undefined ? [] : [describe(unique(subjects))]
  })
  // A newer version may have written the document.
  const items = known.length < byKind.size ? [...known, 'other work'] : known
  const time = `about ${formatRoundedSeconds(Math.max(1, seconds))}`
  return items.length === 0 ? time : `${time}, plus ${joinWithAnd(items)}`
}

/** One line without its newline, or none if there is nothing to wait for. */
export function formatDurationLines(estimate: DurationEstimate | undefined): readonly string[] {
  if (estimate === undefined || (estimate.seconds === 0 && estimate.plus === undefined)) return []
  return [`estimated time: ${formatDurationEstimate(estimate)}`]
}

function nameOrCount(names: readonly string[], noun: string): string {
  return names.length <= maxNames && names.every(isSafeText) ? names.join(', ') : pluralize(names.length, noun)
}

/** For example "14 s" or "3 min". */
export function formatRoundedSeconds(seconds: number): string {
  return seconds < 120 ? `${Math.round(seconds)} s` : `${Math.round(seconds / 60)} min`
}
