/** Refuses to start an application without the data that it has on the host. Changes nothing. */
import { unique } from '../../../../renderers/shared/collections.ts'
import { applicationPartId, type Application } from '../../../../renderers/shared/model/application.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import { joinWithAnd } from '../../../../renderers/shared/words.ts'
import { reportWarningsOnce } from '../../engine/run.ts'
import { refused } from '../../failure.ts'
import { queryOrFail } from '../../hosts/command-runner.ts'
import { filesOfBundle, findBundlePart } from '../../hosts/state/bundle-lookup.ts'
import { isLossAccepted } from '../refusals/backups.ts'
import { adviseOnKeepingData, isWithin, listDepartures, type Departure } from './left-data.ts'
import script from './list-files.sh'
import { findPredecessors, type Predecessor } from './predecessors.ts'
import { buildScriptCommand, type DockerObjects, type SurveyedHost } from './survey.ts'

export function listPredecessors({ state, apps, objects }: SurveyedHost, app: Application): readonly Predecessor[] {
  const items = state.target.hosts[apps.host]?.parts.filter(({ id }) => isCustomPart(id)) ?? []
  const itemFiles = items.flatMap(({ files }) => files.map(({ path }) => path))
  return findPredecessors(app, apps, objects, itemFiles)
}

export async function refuseLeavingData(surveyed: SurveyedHost, app: Application): Promise<void> {
  const { host } = surveyed.apps
  const id = `data@${app.name}`
  if (isLossAccepted(surveyed.run, id)) return

  for (const predecessor of listPredecessors(surveyed, app)) {
    const left = await selectDeparturesWithData(surveyed, app, predecessor)
    if (left.length === 0) continue

    const { keys, mounts } = adviseOnKeepingData(app, predecessor, left)
    const quoted = joinWithAnd(keys.map((key) => `"${key}"`))
    const edits = [
      ...(keys.length === 0 ? [] : [`give ${app.name} ${quoted} in services/apps.yaml`]),
      ...(mounts.length === 0 ? [] : [`${joinWithAnd(mounts)} in apps/${app.name}/`]),
    ]
    const copy = left.every(({ replacement }) => replacement !== undefined)
      ? '; or stop the containers, and copy the data to its new place'
      : ''
    throw refused('data-left-behind', host, {
      what: `${app.name} would start on ${host} without ${describeOwner(app, predecessor)}: ${unique(left.map(describeDeparture)).join('; ')}`,
      next: `to keep the data, ${edits.join(', and ')}${copy}; to start without it, which deletes nothing, use --accept-loss ${id}`,
    })
  }
}

function describeOwner(app: Application, { name, project, path }: Predecessor): string {
  if (name !== null) return name === app.name ? 'its data' : `the data of ${name}`
  return `the data of the Compose project ${project}${path === '' ? '' : ` in ${path}`}`
}

function describeDeparture({ store, replacement, isOutdated }: DepartureWithData): string {
  const names = {
    bind: store.source,
    volume: `the volume ${store.source}`,
    anonymous: `the anonymous volume at ${store.target}`,
  }
  if (replacement === undefined) return `${store.service} would lose ${names[store.kind]}`
  const state = isOutdated ? 'older' : 'empty'
  return `${store.service} has ${names[store.kind]}, and would get the ${state} ${replacement.source}`
}

interface DepartureWithData extends Departure {
  /** Set if the replacement has data too, such as the copy from before a move that is now reverted. */
  readonly isOutdated: boolean
}

/** Those whose store has data, unless the replacement has some that is as new. The lab's own files are no data. */
async function selectDeparturesWithData(
  surveyed: SurveyedHost,
  app: Application,
  predecessor: Predecessor,
): Promise<readonly DepartureWithData[]> {
  const { state, apps, objects } = surveyed
  const volumes = new Map(objects.volumes.map(({ name, path }) => [name, path]))
  // Undefined for a volume that does not exist, and null for one that cannot be read.
  const locate = ({ kind, source }: { kind: string; source: string }) =>
    kind === 'bind' ? source : volumes.get(source)
  const departures = listDepartures(app, predecessor).flatMap((departure) => {
    const old = locate(departure.store)
    const replacement = departure.replacement ?? findOwnAnonymousVolume(app, departure, objects)
    const next = replacement && locate(replacement)
    return old == null || next === null ? [] : { departure, old, next }
  })

  const bundle = state.target.hosts[apps.host]
  const own = findBundlePart(bundle, applicationPartId(app.name))!.files.filter(({ path }) => isWithin(path, app.path))
  const labFiles = [
    ...[bundle, state.facts.get(apps.host)?.manifest].flatMap(filesOfBundle).map(({ path }) => path),
    ...own.map(({ path }) => predecessor.path + path.slice(app.path.length)),
  ]
  const paths = departures.flatMap(({ old, next }) => (next === undefined ? [old] : [old, next]))
  const filled = await findFileTimes(surveyed, 'any', unique(paths), labFiles)
  const copied = departures.flatMap(({ old, next = '' }) => (filled.has(old) && filled.has(next) ? [old, next] : []))
  const times = await findFileTimes(surveyed, 'newest', unique(copied), labFiles)

  return departures.flatMap(({ departure, old, next = '' }) => {
    const isOutdated = departure.store.isWritable && filled.has(next) && (times.get(old) ?? 0) > (times.get(next) ?? 0)
    return filled.has(old) && (isOutdated || !filled.has(next)) ? { ...departure, isOutdated } : []
  })
}

/** An application that returns to a project gets the anonymous volumes that it had there. */
function findOwnAnonymousVolume({ project }: Application, { store }: Departure, { containers }: DockerObjects) {
  const own = containers.filter((container) => container.project === project && container.service === store.service)
  return own
    .flatMap(({ mounts }) => mounts)
    .find(({ source, target }) => target === store.target && source !== store.source)
}

/** quorate-app undoes a takeover with the files that the containers were started from. */
export async function warnAboutTakeoverWithoutFiles(surveyed: SurveyedHost, app: Application): Promise<void> {
  const { run, apps } = surveyed
  const found = listPredecessors(surveyed, app).find(({ project }) => project === app.project)
  const files = found?.containers.find(({ isRunning }) => isRunning)?.composeFiles ?? []
  const present = await findFileTimes(surveyed, 'any', files, [])
  const missing = files.filter((file) => !present.has(file))
  if (missing.length === 0) return

  const what = `${app.name} takes over the containers of the project ${app.project} on ${apps.host}, which no longer has ${missing.join(', ')}`
  reportWarningsOnce(run, [
    `${what}; if the step fails, the data stays, but the old containers cannot be started again`,
  ])
}

/** Has the paths with a file that is not ignored. For "newest", their values are when the last one changed, in seconds. */
async function findFileTimes(
  { run, state, apps: { host } }: SurveyedHost,
  wanted: 'any' | 'newest',
  paths: readonly string[],
  ignored: readonly string[],
): Promise<ReadonlyMap<string, number>> {
  if (paths.length === 0) return new Map()
  const root = state.facts.get(host)!.root.replace(/\/$/, '')
  const known = new Set(ignored.map((path) => root + path))

  const words = paths.flatMap((path) => [String(ignored.filter((file) => isWithin(file, path)).length + 1), path])
  const command = buildScriptCommand(script, [wanted, ...words])
  const output = await queryOrFail(run.commands, host, command, `looking for data on ${host}`)
  const times = new Map<string, number>()
  for (const [, position, time, file = ''] of output.matchAll(/^(\d+) (-?\d+) (.*)/gm)) {
    const path = paths[Number(position)]
    if (path !== undefined && !known.has(file)) times.getOrInsert(path, Number(time))
  }
  return times
}
