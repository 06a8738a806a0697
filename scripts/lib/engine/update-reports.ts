/** Says what an update does with an application's data, and what has become of that data after a rollback. */
import type { Application } from '../../../renderers/shared/model/application.ts'
import { formatTruncatedList, joinWithAnd } from '../../../renderers/shared/words.ts'
import { nullForFailure } from '../failure.ts'
import { locateFailedAttempt, readCopyRecords, type CopyRecord } from '../hosts/application-data/copies.ts'
import {
  formatKib,
  listSizes,
  listUnsaved,
  nameSelector,
  sumKib,
  type DataDescription,
  type MeasuredUpdate,
} from '../hosts/application-data/description.ts'
import type { ApplicationDataOutcome } from './outcome.ts'
import type { DeploymentRun, RunProgress } from './run.ts'
import type { StepResult } from './step/step-result.ts'

const maxNames = 12

/** Returns the step's result, in which a host needs a check if its data has not returned. */
export async function reportEndedUpdates(
  { commands, progress, commit }: DeploymentRun,
  updates: readonly MeasuredUpdate[],
  generation: string,
  result: StepResult,
): Promise<StepResult> {
  if (result.kind === 'confirmed') {
    const saved = updates.map((update) => describeCopy(update, 'saved'))
    noteApplicationData(progress, saved)
  }
  if (result.kind !== 'undone') return result

  const hosts = { ...result.hosts }
  for (const update of updates) {
    const outcome = hosts[update.host]!
    const isRolledBack = outcome.state === 'reverted'
    const isAnswering = isRolledBack || outcome.stuckGeneration !== undefined
    const records = isAnswering ? await readCopyRecords(commands, update.host).catch(nullForFailure) : null
    const entry = describeRolledBackUpdate(update, records, { generation, isRolledBack, commit })
    noteApplicationData(progress, [entry])

    if (!isRolledBack || (entry.state !== 'unfinished' && entry.state !== 'unknown')) continue
    const problem = `the data of ${entry.application} is not ${entry.state === 'unknown' ? 'known to be ' : ''}restored`
    hosts[update.host] = { ...outcome, detail: `${outcome.detail}, but ${problem}`, needsCheck: true }
  }
  return { ...result, hosts }
}

/** Adds the entries to the run's outcome. `isReplaced` selects earlier ones that no longer apply. */
export function noteApplicationData(
  progress: RunProgress,
  entries: readonly ApplicationDataOutcome[],
  isReplaced: (entry: ApplicationDataOutcome) => boolean = () => false,
): void {
  const { applicationData: earlier = [], ...others } = progress.notices ?? {}
  const isRepeated = ({ host, application, state, copy }: ApplicationDataOutcome) =>
    entries.some(
      (each) => each.host === host && each.application === application && each.state === state && each.copy === copy,
    )
  const applicationData = [...earlier.filter((entry) => !isReplaced(entry) && !isRepeated(entry)), ...entries]
  progress.notices = applicationData.length === 0 ? others : { ...others, applicationData }
}

type Update = Pick<MeasuredUpdate, 'host' | 'application' | 'data'>

export function describeCopy({ host, application, data }: Update, state: 'planned' | 'saved'): ApplicationDataOutcome {
  const sizes = listSizes(data.items, application)
  const kib = sumKib(data.items)
  const verb = state === 'planned' ? 'would save' : 'saved'
  const amount = sizes.length === 0 ? 'nothing' : `${formatKib(kib)} (${formatTruncatedList(sizes, maxNames)})`
  const unsaved = listUnsaved(data, application)
  const lines = [`${verb} ${amount} before the update`, ...labelNames('not saved', unsaved)]
  return { host, application: application.name, state, lines, kib, ...(unsaved.length > 0 && { unsaved }) }
}

interface Rollback {
  readonly generation: string
  readonly isRolledBack: boolean
  readonly commit: string | null
}

/** `records` is null if the host could not be asked. Pure. */
export function describeRolledBackUpdate(
  { host, application, data }: Update,
  records: readonly CopyRecord[] | null,
  { generation, isRolledBack, commit }: Rollback,
): ApplicationDataOutcome {
  const subject = { host, application: application.name }
  const record = records?.findLast((each) => each.application === application.name && each.generation === generation)
  if (records !== null && record !== undefined && record.state !== 'copying')
    return describeRecord({ host, application, commit }, record, records)

  if (records === null || (!isRolledBack && record === undefined)) {
    const line = `it is not known whether the data is restored; ${host} restores it by itself, and "quorate status" shows if it has not`
    return { ...subject, state: 'unknown', lines: [line] }
  }
  if (data.items.length === 0) return { ...subject, ...describeUnsavedUpdate(data, application) }
  return { ...subject, state: 'untouched', lines: ['the new version had not started yet, so the data is untouched'] }
}

interface RecordContext {
  readonly host: string
  /** Undefined if the lab no longer has it. */
  readonly application: Application | undefined
  /** The commit that retries the update. */
  readonly commit: string | null
}

/** For the record of a step that was rolled back. A revert may return to one of `records`. Pure. */
export function describeRecord(
  { host, application, commit }: RecordContext,
  record: CopyRecord,
  records: readonly CopyRecord[],
): ApplicationDataOutcome {
  const { application: name, id: copy } = record
  const subject = { host, application: name, copy }
  if (record.state !== 'failed') {
    const lines = [
      `the data is not restored yet; nothing is deleted, and the copy ${copy} has the data from before the update`,
      `"quorate-app up ${name}" on ${host} finishes the restore, or says what prevents that`,
    ]
    return { ...subject, state: 'unfinished', lines }
  }

  const earlier = findCopyOfVersion(record, records)
  const entry = { ...subject, ...describeFailedAttempt(record, application) }
  if (earlier === undefined) return entry
  const lines = [
    ...entry.lines,
    `the copy ${earlier.id} was made under ${joinWithAnd([...new Set(record.nextImages.values())])}, and lacks what was written since`,
    `to return to it, run "quorate-app restore ${name} ${earlier.id}" on ${host}, and then "quorate deploy --apply --at ${commit?.slice(0, 7) ?? 'HEAD'}"`,
    "see quorate's docs/guides/updates.md#return-to-a-copy",
  ]
  return { ...entry, lines, earlierCopy: earlier.id }
}

type DataReport = Omit<ApplicationDataOutcome, 'host' | 'application'>

function describeFailedAttempt(record: CopyRecord, application: Application | undefined): DataReport {
  if (record.items.length === 0) return describeUnsavedUpdate(record, application)

  const failedAttempt = locateFailedAttempt(record)
  const unsaved = listUnsaved(record, application)
  const damaged = record.damaged.map((selector) => nameSelector(selector, application))
  const isPartial = damaged.length > 0 || record.unsaved.some(({ reason }) => reason === 'lost')
  const lines = [
    `${isPartial ? 'only part of ' : ''}the data is restored to its state before the update`,
    `the data of the failed attempt${record.kib === 0 ? '' : ` (${formatKib(record.kib)})`} is in ${joinWithAnd(failedAttempt)}`,
    ...labelNames('restored from a copy that the new version has changed, so check it', damaged),
    ...labelNames('not saved, and so not restored', unsaved),
  ]
  return { state: 'restored', lines, kib: sumKib(record.items), failedAttempt, ...(unsaved.length > 0 && { unsaved }) }
}

function describeUnsavedUpdate(data: DataDescription, application: Application | undefined): DataReport {
  const unsaved = listUnsaved(data, application)
  const lines = [
    'nothing was saved, so nothing is restored',
    ...labelNames('the new version may have changed', unsaved),
  ]
  return { state: 'not-saved', lines, ...(unsaved.length > 0 && { unsaved }) }
}

function labelNames(label: string, names: readonly string[]): readonly string[] {
  return names.length === 0 ? [] : [`${label}: ${formatTruncatedList(names, maxNames)}`]
}

/** The newest copy of data that ran with the images to which the failed update went. */
function findCopyOfVersion(failed: CopyRecord, records: readonly CopyRecord[]): CopyRecord | undefined {
  const changes = [...failed.nextImages].filter(([service, image]) => failed.images.get(service) !== image)
  const copies = records.filter(
    ({ application, state, items }) => application === failed.application && state === 'saved' && items.length > 0,
  )
  return copies.findLast(({ images }) => {
    // A service that the copy lacks says nothing about its version.
    const known = changes.filter(([service]) => images.has(service))
    return known.length > 0 && known.every(([service, image]) => images.get(service) === image)
  })
}
