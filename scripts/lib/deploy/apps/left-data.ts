/** Compares the mounts of an application with those of its predecessor, and finds the keys that keep the data. Pure. */
import { unique } from '../../../../renderers/shared/collections.ts'
import {
  toRepository,
  type Application,
  type ApplicationMount,
} from '../../../../renderers/shared/model/application.ts'
import { isResolved } from './changes.ts'
import type { DataStore, Predecessor } from './predecessors.ts'

/** A store that the application would no longer use. */
export interface Departure {
  readonly store: DataStore
  /** What it would use instead. Absent if that is a new anonymous volume, or nothing. */
  readonly replacement?: ApplicationMount
}

export function listDepartures(app: Application, predecessor: Predecessor): readonly Departure[] {
  return predecessor.stores.flatMap((store) => findDeparture(app, predecessor, store) ?? [])
}

function findDeparture(app: Application, predecessor: Predecessor, store: DataStore): Departure | null {
  const mounts = app.services.flatMap((service) => service.mounts).filter(({ kind }) => kind !== 'anonymous')
  if (mounts.some(({ source, isWritable }) => source === store.source && (isWritable || !store.isWritable))) return null

  const heir = findHeir(app, predecessor, store.service)
  const counterparts = heir?.mounts.filter(({ kind, target }) => kind !== 'anonymous' && target === store.target) ?? []
  const moved = relocate(store, predecessor, app)
  const relocated = mounts.find(({ source }) => source === moved)
  // What the application only reads counts if the mount merely follows a new project or path.
  if (!store.isWritable) return relocated === undefined || !isResolved(moved) ? null : { store, replacement: relocated }

  const replacement = counterparts[0] ?? relocated
  if (replacement !== undefined)
    return replacement.source !== store.source && isResolved(replacement.source) ? { store, replacement } : null

  if (store.kind === 'anonymous' && heir !== undefined) {
    // Compose passes it on to the service's next container.
    return app.project === predecessor.project && heir.name === store.service ? null : { store }
  }
  if (mounts.some(({ source }) => isWithin(store.source, source) && isWithin(source, predecessor.path))) return null
  // A mount that leaves the lab was reviewed. One that the lab has never had may have been overlooked.
  const isOwn = store.kind !== 'bind' || isWithin(store.source, predecessor.path)
  return predecessor.name === null && isOwn ? { store } : null
}

/** The service of that name, or else a new one with its image. */
function findHeir({ services }: Application, predecessor: Predecessor, name: string) {
  const old = predecessor.services.find((service) => service.name === name)!
  const added = services.filter((service) => predecessor.services.every((each) => each.name !== service.name))
  return (
    services.find((service) => service.name === name) ??
    added.find((service) => toRepository(service) === toRepository(old)) ??
    (added.length === 1 && predecessor.services.length === services.length ? added[0] : undefined)
  )
}

type Location = Pick<Application, 'project' | 'path'>

/** The source that a mount has once its project has another name and folder. */
function relocate({ kind, source }: DataStore | ApplicationMount, from: Location, to: Location): string {
  if (kind === 'bind') return isWithin(source, from.path) ? to.path + source.slice(from.path.length) : source
  const isPrefixed = kind === 'volume' && source.startsWith(`${from.project}_`)
  return isPrefixed ? to.project + source.slice(from.project.length) : source
}

export function isWithin(path: string, folder: string): boolean {
  return folder !== '' && `${path}/`.startsWith(`${folder}/`)
}

export interface DataAdvice {
  /** Lines for the application's entry, such as "project: old". */
  readonly keys: readonly string[]
  /** What has to change in the Compose file as well. */
  readonly mounts: readonly string[]
}

export function adviseOnKeepingData(
  app: Application,
  predecessor: Predecessor,
  left: readonly Departure[],
): DataAdvice {
  const listLeftAt = (location: Location) => {
    const services = app.services.map((service) => ({
      ...service,
      mounts: service.mounts.map((mount) => ({ ...mount, source: relocate(mount, app, location) })),
    }))
    const departures = listDepartures({ ...app, ...location, services }, predecessor)
    return departures.map(({ store }) => store).filter((store) => left.some((each) => each.store === store))
  }

  // Another project's containers are only taken over under its name.
  const projects = predecessor.name === app.name ? [app.project, predecessor.project] : [predecessor.project]
  const paths = [app.path, predecessor.path || app.path]
  const choices = projects.flatMap((project) => paths.map((path) => ({ project, path })))
  const best = choices.toSorted((a, b) => listLeftAt(a).length - listLeftAt(b).length)[0]!
  const keys = (['project', 'path'] as const).filter((key) => best[key] !== app[key])
  return {
    keys: keys.map((key) => `${key}: ${formatYamlText(best[key])}`),
    mounts: unique(
      listLeftAt(best).map((store) => describeMount(store, findHeir(app, predecessor, store.service)?.name)),
    ),
  }
}

function describeMount({ service, kind, source, target }: DataStore, heir = service): string {
  const what = kind === 'bind' ? source : `a volume with "name: ${source}" and "external: true"`
  return `mount ${what} at ${target} in the service ${heir}`
}

function formatYamlText(text: string): string {
  return /^[a-z/][\w./-]*$/.test(text) && !/^(?:true|false|null)$/.test(text) ? text : JSON.stringify(text)
}
