/** Finds the projects on a host whose data an application is expected to continue with. Pure. */
import { posix } from 'node:path'
import { unique } from '../../../../renderers/shared/collections.ts'
import { toRepository, type Application } from '../../../../renderers/shared/model/application.ts'
import type { ApplicationChanges } from './changes.ts'
import type { Container, DockerObjects, Volume } from './survey.ts'

export interface Predecessor {
  /** The application that it is or was. Null if it was started by hand, or by an item. */
  readonly name: string | null
  readonly project: string
  /** Empty if it is not known. */
  readonly path: string
  readonly services: readonly { readonly name: string; readonly image: string }[]
  readonly stores: readonly DataStore[]
  readonly containers: readonly Container[]
}

export interface DataStore {
  readonly service: string
  readonly kind: 'bind' | 'volume' | 'anonymous'
  /** A path on the host, or the name of a volume. */
  readonly source: string
  readonly target: string
  readonly isWritable: boolean
}

/** `itemFiles` are the files that the lab's items keep on the host. A project that runs from one stays in the lab. */
export function findPredecessors(
  app: Application,
  { deployed, wanted }: ApplicationChanges,
  objects: DockerObjects,
  itemFiles: readonly string[],
): readonly Predecessor[] {
  const own = deployed.find(({ name }) => name === app.name)
  const isContinuedByOther = ({ name, project, containers }: Predecessor) =>
    wanted.some((other) => other !== app && (other.project === project || other.name === name)) ||
    containers.some(({ composeFiles }) => composeFiles.some((file) => itemFiles.includes(file)))

  const projects = listProjects(deployed, objects)
  const related = projects.filter((each) => {
    if (each.project === app.project) return true
    if (own !== undefined) return each.name === app.name && !isContinuedByOther(each)
    return isSameApplication(app, each) && !isContinuedByOther(each)
  })
  if (own !== undefined) return related

  const known = [...projects, ...wanted.filter((other) => other !== app)].map(({ project }) => project)
  const remains = objects.volumes.filter(({ project }) => project !== '' && !known.includes(project))
  const byProject = Map.groupBy(remains, ({ project }) => project)
  return [...related, ...[...byProject.values()].flatMap((volumes) => describeRemains(app, volumes, objects) ?? [])]
}

function listProjects(deployed: readonly Application[], { containers, removed }: DockerObjects): Predecessor[] {
  const byProject = Map.groupBy(
    containers.filter(({ service }) => service !== ''),
    ({ project }) => project,
  )
  const found = [...byProject.values()]
    .map((group) => group.filter((container) => !isRetired(container)))
    .filter(([first]) => first !== undefined && deployed.every(({ project }) => project !== first.project))
    .map(describeFoundProject)

  const isCurrent = (former: Application) =>
    [...deployed, ...found].some(({ name, project }) => name === former.name || project === former.project)
  const applications = [...deployed, ...removed.filter((former) => !isCurrent(former))]
  return [...applications.map((app) => describeApplication(app, byProject.get(app.project) ?? [])), ...found]
}

/** quorate-app keeps the container of a removed service under such a name, if it has an anonymous volume. */
function isRetired({ name, service }: Container): boolean {
  return name.startsWith(`stopped-${service}-`)
}

function describeFoundProject(containers: readonly Container[]): Predecessor {
  const { project, folder: path } = containers.find(({ isRunning }) => isRunning) ?? containers[0]!
  const services = containers.map(({ service: name, image }) => ({ name, image }))
  return { name: null, project, path, services, stores: containers.flatMap(listStores), containers }
}

/** What a container has counts for more than what the lab has said. */
function describeApplication({ name, project, path, services }: Application, all: readonly Container[]): Predecessor {
  const stores = services.flatMap((service): readonly DataStore[] => {
    const containers = all.filter((container) => container.service === service.name)
    if (containers.length > 0) return containers.flatMap(listStores)
    return service.mounts.flatMap(({ kind, source, target, isWritable }) => {
      if (kind === 'anonymous') return []
      return { service: service.name, kind: kind === 'bind' ? 'bind' : 'volume', source, target, isWritable }
    })
  })
  return { name, project, path, services, stores, containers: [] }
}

function listStores({ service, mounts }: Container): readonly DataStore[] {
  return mounts.map(({ kind, source, target, isWritable }) => {
    const isAnonymous = kind === 'volume' && /^[\da-f]{64}$/.test(source)
    return { service, kind: isAnonymous ? 'anonymous' : kind, source, target, isWritable }
  })
}

/** Many applications have the services "app" and "db", or share a database's image, so neither is enough. */
function isSameApplication(app: Application, other: Predecessor): boolean {
  if ([other.name, other.project, posix.basename(other.path)].includes(app.name) || other.path === app.path) return true

  const images = new Set(app.services.map(toRepository))
  const otherImages = new Set(other.services.map(toRepository))
  const shared = images.intersection(otherImages).size
  const sizes = [images.size, otherImages.size]
  if (shared === Math.min(...sizes) && shared * 2 > Math.max(...sizes) && sharesServiceOrMount(app, other)) return true
  if (!hasSameLayout(app, other)) return false

  // One commit may rename an application, and also replace an image or add a service.
  const hasSameServices = app.services.length === new Set(other.services.map(({ name }) => name)).size
  return other.name === null ? hasSameServices && shared > 0 : hasSameServices || shared === otherImages.size
}

/** Unrelated projects may both be just a web server. */
function sharesServiceOrMount({ services }: Application, other: Predecessor): boolean {
  const targets = other.stores.map(({ target }) => target)
  return services.some(
    ({ name, mounts }) =>
      other.services.some((each) => each.name === name) || mounts.some(({ target }) => targets.includes(target)),
  )
}

/** Whether the application has each service of the other, and a mount wherever that has its own data. */
function hasSameLayout({ services }: Application, other: Predecessor): boolean {
  const own = other.stores.filter(
    ({ kind, source, isWritable }) => isWritable && (kind === 'volume' || source.startsWith(`${other.path}/`)),
  )
  const isMounted = ({ service, target }: DataStore) =>
    services.some(({ name, mounts }) => name === service && mounts.some((mount) => mount.target === target))
  const hasServices = other.services.every(({ name }) => services.some((service) => service.name === name))
  return hasServices && own.length > 0 && own.every(isMounted)
}

/** After "docker compose down", only the names of a project and its volumes tell whose they are. */
function describeRemains(app: Application, volumes: readonly Volume[], objects: DockerObjects): Predecessor | null {
  const { project } = volumes[0]!
  const names = unique([app.name, app.project, posix.basename(app.path)])
  if (!names.includes(project) && !volumes.some(({ key }) => key.split(/[_-]/).includes(app.name))) return null

  const mounts = app.services.flatMap(({ name, mounts: own }) => own.map((mount) => ({ ...mount, service: name })))
  const isNew = ({ kind, source }: (typeof mounts)[number]) =>
    kind === 'volume' && objects.volumes.every(({ name }) => name !== source)
  const stores = volumes.flatMap(({ name: source, key }): DataStore[] => {
    const sameKey = mounts.find((mount) => mount.source === `${app.project}_${key}`)
    const mount = sameKey ?? (names.includes(project) ? mounts.find(isNew) : undefined)
    return mount === undefined
      ? []
      : [{ service: mount.service, kind: 'volume', source, target: mount.target, isWritable: true }]
  })
  return { name: null, project, path: '', services: app.services, stores, containers: [] }
}
