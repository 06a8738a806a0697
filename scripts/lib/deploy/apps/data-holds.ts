/** Decides whether an update must wait because of its data, and says what would let it go ahead. Pure. */
import { posix } from 'node:path'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { isSelected, listDataStores } from '../../../../renderers/shared/model/application-data.ts'
import { formatTruncatedList, inflect, joinWithAnd } from '../../../../renderers/shared/words.ts'
import type { Failure } from '../../failure.ts'
import type { CopyRecord } from '../../hosts/application-data/copies.ts'
import {
  formatKib,
  listSizes,
  nameSelector,
  sumKib,
  type DataDescription,
  type DataItem,
  type StoreSpace,
} from '../../hosts/application-data/description.ts'
import { chooseSaveList, formatSaveList, type SaveCandidates } from './save-list.ts'

export interface UpdateFacts extends SaveCandidates {
  readonly host: string
  readonly data: DataDescription
  /** The updates that the run has yet to make on the host before this one. */
  readonly earlier: readonly Pick<UpdateFacts, 'application' | 'data'>[]
  readonly copies: readonly CopyRecord[]
}

export interface DataHold extends Pick<Failure, 'code' | 'what' | 'next'> {
  /** A line for the application's entry, with which the update would go ahead. */
  readonly saveLine?: string
}

/** Without a `save` list. renderers/shared/applications/data.sh enforces it. */
export const maxUnlistedKib = 10 * 2 ** 20

const maxNames = 12

export function findDataHold(facts: UpdateFacts): DataHold | null {
  return findUnmatchedEntries(facts) ?? findExcessSize(facts) ?? findLackOfSpace(facts)
}

/** `check` cannot know the volumes that an image declares. What the new files declare is merely reported as not saved. */
function findUnmatchedEntries({ host, application, data }: UpdateFacts): DataHold | null {
  const stores = listDataStores(application, [])
  const unknown = data.unmatched.filter((selector) => !stores.some((store) => isSelected(store, selector)))
  if (unknown.length === 0) return null

  const names = joinWithAnd(unknown.map((selector) => nameSelector(selector, application)))
  const unlisted = data.unsaved.filter(({ reason }) => reason === 'unlisted')
  const choices = unlisted.map(({ selector }) => nameSelector(selector, application))
  const hint = choices.length === 0 ? '' : `; the list lacks ${formatTruncatedList(choices, maxNames)}`
  return {
    code: 'save-entry-unmatched',
    what: `"save" of ${application.name} names ${names}, but no container on ${host} has data there that can be copied`,
    next: `correct or remove ${inflect(unknown, 'that entry', 'those entries')} in services/apps.yaml${hint}`,
  }
}

function findExcessSize(facts: UpdateFacts): DataHold | null {
  const { host, application, data } = facts
  if (!data.holds.includes('size')) return null

  const list = suggestList(facts, maxUnlistedKib)
  const all = chooseSaveList(facts, () => true)
  const everything = hasSpace(facts, all.kept)
    ? `; or "${formatSaveList(all.entries)}" copies it all, while ${application.name} is stopped`
    : ''
  return {
    code: 'data-too-large',
    what: `${application.name} has ${describeAmount(facts, data.items)} on ${host}, and an update copies at most ${formatKib(maxUnlistedKib)} without a "save" list`,
    next: `${list.advice}${everything}`,
    saveLine: list.line,
  }
}

function findLackOfSpace(facts: UpdateFacts): DataHold | null {
  const { host, application, data } = facts
  const tight = data.spaces.filter((space) => !canCopy(facts, space, space.neededKib))
  if (tight.length === 0) return null

  const list = suggestList(facts, Infinity)
  const remedies = joinWithAnd(tight.map((space) => adviseOnSpace(facts, space)))
  return {
    code: 'no-space-for-copy',
    what: `${host} has too little space to save the data of ${application.name} before its update: ${tight.map((space) => describeSpace(facts, space)).join('; ')}`,
    next: `${remedies}; or ${list.advice}`,
    saveLine: list.line,
  }
}

function suggestList(facts: UpdateFacts, maxKib: number): { readonly line: string; readonly advice: string } {
  const { application } = facts
  const fits = (items: readonly DataItem[]) => sumKib(items) <= maxKib && hasSpace(facts, items)
  const { entries, kept, omitted } = chooseSaveList(facts, fits)

  const line = formatSaveList(entries)
  const amount = kept.length === 0 ? 'nothing' : formatKib(sumKib(kept))
  const names = formatTruncatedList(listSizes(omitted, application), maxNames)
  const loss =
    names === ''
      ? ''
      : `, so a rollback would not restore ${kept.some((item) => facts.inner.includes(item)) ? 'the rest of ' : ''}${names}`
  return { line, advice: `give ${application.name} "${line}" in services/apps.yaml, which copies ${amount}${loss}` }
}

function hasSpace(facts: UpdateFacts, items: readonly DataItem[]): boolean {
  const sumOn = (space: StoreSpace) => sumKib(items.filter(({ store }) => store === space.store))
  return facts.data.spaces.every((space) => canCopy(facts, space, sumOn(space)))
}

function canCopy(facts: UpdateFacts, space: StoreSpace, kib: number): boolean {
  return kib === 0 || kib <= findSpareKib(facts, space)
}

/** What the copy may take. It is negative if the file system is too full already. */
function findSpareKib(facts: UpdateFacts, space: StoreSpace): number {
  return space.freeKib - space.reserveKib - sumKib(listEarlierNeeds(facts, space))
}

function listEarlierNeeds({ earlier }: UpdateFacts, { store }: StoreSpace) {
  const needs = earlier.map(({ application: { name }, data }) => {
    const own = data.spaces.filter((space) => space.store === store)
    return { name, kib: sumBy(own, ({ neededKib }) => neededKib) }
  })
  return needs.filter(({ kib }) => kib > 0)
}

function describeAmount({ application }: UpdateFacts, items: readonly DataItem[]): string {
  return `${formatKib(sumKib(items))} of data (${formatTruncatedList(listSizes(items, application), maxNames)})`
}

function describeSpace(facts: UpdateFacts, space: StoreSpace): string {
  const items = facts.data.items.filter(({ store }) => store === space.store)
  const earlier = listEarlierNeeds(facts, space)
  const names = formatTruncatedList(
    earlier.map(({ name }) => name),
    maxNames,
  )
  const old = listOldCopies(facts, space)
  return [
    `${nameFileSystem(space)} has ${describeAmount(facts, items)} and ${formatKib(space.freeKib)} free`,
    `of which ${formatKib(space.reserveKib)} must stay free`,
    ...(earlier.length === 0 ? [] : [`and this run first saves ${formatKib(sumKib(earlier))} of ${names} there`]),
    ...(old.length === 0
      ? []
      : [`and old copies take ${formatKib(sumKib(old))} (${formatTruncatedList(old.map(nameCopy), 5)})`]),
  ].join(', ')
}

/** Deleting is offered only if that is enough. */
function adviseOnSpace(facts: UpdateFacts, space: StoreSpace): string {
  const missingKib = space.neededKib - findSpareKib(facts, space)
  const enlarge = `enlarge ${nameFileSystem(space)} by at least ${formatKib(missingKib)}`

  const chosen: OldCopy[] = []
  for (const copy of listOldCopies(facts, space)) if (sumKib(chosen) < missingKib) chosen.push(copy)
  if (sumKib(chosen) < missingKib || chosen.length > 5) return enlarge
  const command = chosen.map(({ application, id }) => `quorate-app delete ${application} ${id}`).join(' && ')
  return `${enlarge} (or run "${command}" on ${facts.host}, if you no longer need ${inflect(chosen, 'that copy', 'those copies')})`
}

type OldCopy = Pick<CopyRecord, 'application' | 'id' | 'kib'>

/** The oldest first, each with its share of the file system. What a manual restore has moved aside was live data. */
function listOldCopies({ copies }: UpdateFacts, { store }: StoreSpace): readonly OldCopy[] {
  const finished = copies.filter(({ state, isManual }) => (state === 'saved' || state === 'failed') && !isManual)
  return finished.flatMap(({ application, id, state, items, failedKib }) => {
    const here = items.filter((item) => item.store === store)
    const share = state === 'failed' ? (failedKib.get(store) ?? 0) : sumKib(here)
    return share === 0 ? [] : { application, id, kib: share }
  })
}

function nameCopy({ application, id, kib }: OldCopy): string {
  return `${application} ${id} ${formatKib(kib)}`
}

function nameFileSystem({ store }: StoreSpace): string {
  return `the file system of ${posix.dirname(store)}`
}
