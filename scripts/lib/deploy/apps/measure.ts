/** Asks a host what the updates of its applications would copy, and says how long that may take. */
import { describeDataScript, renderDataRequest } from '../../../../renderers/shared/applications/data-request.ts'
import { sumBy } from '../../../../renderers/shared/collections.ts'
import { isAtOrBelow, listDataStores, selectSavedStores } from '../../../../renderers/shared/model/application-data.ts'
import type { Application } from '../../../../renderers/shared/model/application.ts'
import type { ResumeInput } from '../../engine/operation-kind.ts'
import { parseCopyRecords, copyListScript, type CopyRecord } from '../../hosts/application-data/copies.ts'
import {
  parseCount,
  parseDataDescription,
  splitSections,
  sumKib,
  type DataDescription,
  type DataItem,
} from '../../hosts/application-data/description.ts'
import { runReadOnlyHostCommand } from '../../hosts/client/commands.ts'
import { describeTimeout, hasTimedOut } from '../../hosts/probe-failure.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'
import script from './measure.sh'
import { buildScriptCommand } from './survey.ts'

export interface Measurement {
  readonly data: DataDescription
  /** If the update is held, the mounts inside `data.items`, which a `save` list can name by themselves. */
  readonly inner: readonly DataItem[]
  /** How long the running containers may take to stop, one after another. */
  readonly stopSeconds: number
  /** Why the host could not describe the data. Null if it could. */
  readonly error: string | null
}

export interface HostMeasurement {
  /** By name. Lacks the applications that the host did not get to in time. */
  readonly applications: ReadonlyMap<string, Measurement>
  readonly copies: readonly CopyRecord[]
}

/** A hard disk needs about that long for a few million files that are not cached. */
const walkSeconds = 1800
/** Docker's own default. */
const defaultStopSeconds = 10
/** A hard disk that reads and writes at once, or an SD card. */
const slowDisk = { kibPerSecond: 20_000_000 / 1024, filesPerSecond: 500, walkedPerSecond: 2000 }
/** Assumed: how much faster a cheap SSD is. */
const typicalSpeedUp = 8

/** One call. Throws a FailureError if the host does not answer. */
export async function measureData(
  run: Pick<ResumeInput['run'], 'session' | 'keepLease'>,
  host: string,
  applications: readonly Application[],
): Promise<HostMeasurement> {
  const text = `(set +f\n${copyListScript})\n${describeDataScript}\n${script.text}`
  const words = applications.flatMap((app) => [app.name, renderDataRequest(app).join('\n'), renderInnerRequest(app)])
  await run.keepLease?.(walkSeconds)
  const command = buildScriptCommand({ text }, words)
  const result = await runReadOnlyHostCommand(run.session, host, command, walkSeconds, { retry: false })

  const sections = splitSections(result.stdout, 'application')
  const measured = sections.map((rows, index) => {
    const isCut = index === sections.length - 1 && hasTimedOut(result)
    return [rows[0]![1] ?? '', parseMeasurement(rows, isCut ? describeTimeout(result) : null)] as const
  })
  return { applications: new Map(measured), copies: parseCopyRecords(result.stdout.split(/^application\t/m, 1)[0]!) }
}

function renderInnerRequest(app: Application): string {
  const stores = selectSavedStores(listDataStores(app, []), app.save)
  const inner = stores.filter(({ path }) =>
    stores.some((outer) => outer.path !== path && isAtOrBelow(path, outer.path)),
  )
  if (inner.length === 0) return '-'
  return renderDataRequest({ ...app, save: inner.map(({ path }) => `path:${path}`) }).join('\n')
}

function parseMeasurement(rows: readonly (readonly string[])[], timeout: string | null): Measurement {
  const failure = rows.find(([kind]) => kind === 'failed')
  const stops = rows.filter(([kind]) => kind === 'stop')
  return {
    data: parseDataDescription(rows),
    inner: parseDataDescription(rows.filter(([kind]) => kind === 'inner').map((row) => row.slice(1))).items,
    stopSeconds: sumBy(stops, ([, seconds]) => parseCount(seconds) || defaultStopSeconds),
    error: failure === undefined ? timeout : truncateOutput(failure[1] || 'it gave no reason', 300),
  }
}

/** The host measures the data once more in the step. A rollback gets as much time as the whole step. */
export function findMaxCopySeconds({
  data: { items },
  stopSeconds,
}: Pick<Measurement, 'data' | 'stopSeconds'>): number {
  const files = sumBy(items, (item) => item.files)
  const copying = sumKib(items) / slowDisk.kibPerSecond + files / slowDisk.filesPerSecond
  return Math.ceil(stopSeconds + files / slowDisk.walkedPerSecond + copying)
}

export function estimateCopySeconds({ data }: Pick<Measurement, 'data'>): number {
  return Math.floor(findMaxCopySeconds({ data, stopSeconds: 0 }) / typicalSpeedUp)
}
