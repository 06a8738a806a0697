/** Finds what would keep an application from starting: a missing network or volume, or another container. Pure. */
import type { Application, PublishedPort } from '../../../../renderers/shared/model/application.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { refused, type FailureError } from '../../failure.ts'
import { isResolved, listEarlierItemWrites, type ApplicationChanges, type ApplicationHost } from './changes.ts'
import { isWithin } from './left-data.ts'
import type { Predecessor } from './predecessors.ts'
import type { Container, DockerObjects } from './survey.ts'

export interface ApplicationProblem {
  readonly what: string
  readonly next: string
}

export interface MissingObject extends ApplicationProblem {
  /** The network or volume. */
  readonly name: string
}

export function findMissingObjects(host: string, changes: ApplicationChanges, objects: DockerObjects): MissingObject[] {
  const { changed } = changes
  const known = {
    network: [...objects.networks.keys(), ...changed.flatMap(({ networks }) => networks)],
    volume: [...objects.volumes.map(({ name }) => name), ...changed.flatMap((app) => listVolumes(app, 'volume'))],
  }
  const missing = changed.flatMap((app) =>
    (['network', 'volume'] as const).flatMap((kind) => {
      const needed = kind === 'network' ? app.externalNetworks : listVolumes(app, 'external')
      return needed
        .filter((name) => isResolved(name) && !known[kind].includes(name))
        .map((name) => ({
          name,
          what: `${app.name} needs the external ${kind} ${name}, which ${host} does not have`,
          next: `define it in one application with "name: ${name}" and without "external", or run on ${host}: docker ${kind} create ${name}`,
        }))
    }),
  )
  return [...missing, ...findVanishingNetworks(host, changes, objects)]
}

/** An item of the lab may create a network or volume first. */
export function omitCreatedByItems(apps: ApplicationHost, missing: readonly MissingObject[]): readonly MissingObject[] {
  const words = JSON.stringify(listEarlierItemWrites(apps).map(({ acts }) => acts)).split(/[^\w.-]+/)
  return missing.filter(({ name }) => !(words.includes('create') && words.includes(name)))
}

export function applicationError(
  code: FailureCode,
  host: string,
  problems: readonly ApplicationProblem[],
): FailureError {
  const join = (key: keyof ApplicationProblem) => unique(problems.map((problem) => problem[key])).join('; ')
  return refused(code, host, { what: join('what'), next: `${join('next')}; then deploy again` })
}

export function listVolumes({ services }: Application, kind: 'volume' | 'external'): readonly string[] {
  const mounts = services.flatMap((service) => service.mounts)
  return unique(mounts.filter((mount) => mount.kind === kind).map(({ source }) => source))
}

/** Docker keeps a network while it is in use, but nothing would create it again. */
export function findVanishingNetworks(
  host: string,
  changes: ApplicationChanges,
  objects: Pick<DockerObjects, 'networks'>,
): MissingObject[] {
  const { deployed, wanted } = changes
  const defined = new Set(wanted.flatMap(({ networks }) => networks))
  return deployed.flatMap((owner) =>
    owner.networks.flatMap((name) => {
      const users = wanted.filter(({ externalNetworks }) => externalNetworks.includes(name)).map((app) => app.name)
      if (users.length === 0 || defined.has(name) || objects.networks.get(name) !== owner.project) return []
      return {
        name,
        what: `${owner.name} would no longer define the network ${name} on ${host}, which is needed by ${users.join(', ')}`,
        next: `define it in ${users[0]} with "name: ${name}" and without "external", or keep it in ${owner.name}`,
      }
    }),
  )
}

/** Compose would keep such a network or volume as it is, and report success. */
export function findUnchangeableObjects(
  host: string,
  changes: ApplicationChanges,
  objects: Pick<DockerObjects, 'networks'> & { readonly volumes: readonly { readonly name: string }[] },
): readonly ApplicationProblem[] {
  const listOwn = (app: Application) => ({ network: app.networks, volume: listVolumes(app, 'volume') })
  const existing = { network: [...objects.networks.keys()], volume: objects.volumes.map(({ name }) => name) }

  return changes.changed.flatMap((app) =>
    (['network', 'volume'] as const).flatMap((kind) =>
      listOwn(app)[kind].flatMap((name) => {
        const digestIn = ({ fixedSettings }: Application) =>
          fixedSettings?.find((each) => each.kind === kind && each.name === name)?.digest
        const old = changes.deployed.find((each) => listOwn(each)[kind].includes(name))
        if (old === undefined || digestIn(old) === digestIn(app) || !existing[kind].includes(name)) return []

        const what = `${app.name} changes the settings of the ${kind} ${name} on ${host}, which Docker cannot do while that ${kind} exists`
        return {
          what,
          next: `give the ${kind} a new "name" in apps/${app.name}/, so that Docker creates it with the new settings`,
        }
      }),
    ),
  )
}

/** Two databases must not run on the same files. A folder outside the project may be shared on purpose. */
export function findSharedData(host: string, app: Application, running: Predecessor): readonly ApplicationProblem[] {
  const { project, path, stores } = running
  const mounts = app.services.flatMap((service) => service.mounts).filter(({ isWritable }) => isWritable)
  const shared = stores.find(
    ({ kind, source, isWritable }) =>
      isWritable && mounts.some((mount) => mount.source === source) && (kind !== 'bind' || isWithin(source, path)),
  )
  if (shared === undefined) return []

  const what = `${app.name} would write to ${shared.source} on ${host}, while the Compose project ${project} runs on it`
  const next = `to take that project over, give ${app.name} "project: ${project}" in services/apps.yaml, or else run on ${host}: docker compose --project-name ${project} stop`
  return [{ what, next }]
}

/** `foreign` are the containers that no application manages, and that the run leaves alone. */
export function findContainerConflicts(
  host: string,
  changed: readonly Application[],
  foreign: readonly Container[],
): readonly ApplicationProblem[] {
  return changed.flatMap((app) =>
    foreign.flatMap((container) => {
      const claim = describeClaim(app, container)
      if (claim === null) return []

      const { name, project } = container
      const takeOver = `if ${app.name} is to take it over, set "project: ${project}" in services/apps.yaml; otherwise `
      return {
        what: `${app.name} needs ${claim.what} on ${host}, which the container ${name} has`,
        next: `${project === '' ? '' : takeOver}choose another one in apps/${app.name}/, or run on ${host}: ${claim.command}`,
      }
    }),
  )
}

function describeClaim({ services }: Application, container: Container): { what: string; command: string } | null {
  const { name, isRunning } = container
  if (services.some(({ containerName }) => containerName === name))
    return { what: `the name ${name}`, command: `docker stop ${name} && docker rename ${name} ${name}-old` }

  const wanted = services.flatMap(({ ports }) => ports)
  const port = isRunning ? container.ports.find((held) => wanted.some((each) => takesPort(each, held))) : undefined
  return port === undefined ? null : { what: `port ${port.first}/${port.protocol}`, command: `docker stop ${name}` }
}

function takesPort(wanted: PublishedPort, held: PublishedPort): boolean {
  if (wanted.protocol !== held.protocol || held.first < wanted.first || held.first > wanted.last) return false
  return coversAddress(wanted.address, held.address) || coversAddress(held.address, wanted.address)
}

function coversAddress(address: string | null, other: string | null): boolean {
  return address === null || address === other || address === (other?.includes(':') === true ? '::' : '0.0.0.0')
}
