/** Rehearsal hosts can download neither Docker nor an image. Applications keep their files and folders. Pure. */
import { posix } from 'node:path'
import { noEffect, type Group, type HostAction, type Renderer } from '../../../renderers/renderer.ts'
import { compareStrings, unique } from '../../../renderers/shared/collections.ts'
import type { Application, PublishedPort } from '../../../renderers/shared/model/application.ts'
import { isCustomPart, type ManagedFolder, type PartPrerequisites } from '../../../renderers/shared/model/part.ts'
import type { FileManifest, LabRendering, PartManifest } from '../bundle/rendering.ts'
import { mapHostBundles } from '../simulator/bundles.ts'

export interface HostApplication extends Application {
  readonly host: string
}

export function listHostApplications(renderings: readonly LabRendering[]): readonly HostApplication[] {
  const bundles = renderings.flatMap(({ hosts }) => Object.values(hosts))
  return bundles.flatMap(({ host, parts }) =>
    parts.flatMap(({ application }) => (application === undefined ? [] : { ...application, host })),
  )
}

/**
 * Also removes the commands of the user's items that need Docker or a container. `applications` are those of both
 * revisions, so that an unchanged part stays the same in both.
 */
export function omitContainers(rendering: LabRendering, applications: readonly HostApplication[]): LabRendering {
  if (applications.length === 0) return rendering

  const adapted = mapHostBundles(rendering, (bundle) => {
    const adaptPart = (part: PartManifest): PartManifest => {
      if (part.application !== undefined) return { ...omitCommands(part), needs: createNeededFolders(part.needs) }
      return needsContainers(rendering, bundle.host, part, applications) ? omitCommands(part) : part
    }
    return { ...bundle, parts: bundle.parts.map(adaptPart) }
  })

  const idle = listPartsWithoutContainers([rendering], applications)
  const omitProbes = (group: Group): Group =>
    idle.includes(group.id) ? { ...group, members: group.members.map((member) => ({ ...member, up: [] })) } : group
  const hosts = applications.map(({ host }) => host)
  return omitBackendProbes(
    mapHostBundles(adapted, (bundle) => ({ ...bundle, groups: bundle.groups.map(omitProbes) })),
    hosts,
  )
}

/** The sorted IDs of the parts that lose their commands in `omitContainers`. */
export function listPartsWithoutContainers(
  renderings: readonly LabRendering[],
  applications: readonly HostApplication[],
): readonly string[] {
  const ids: string[] = []
  for (const rendering of renderings)
    for (const { host, parts } of Object.values(rendering.hosts))
      for (const part of parts)
        if (part.application !== undefined || needsContainers(rendering, host, part, applications)) ids.push(part.id)
  return unique(ids).toSorted()
}

function omitCommands({ application: _application, ...part }: PartManifest): PartManifest {
  const files = part.files.map((file) => ({ ...file, onChange: noEffect }))
  return { ...part, files, onRemove: noEffect, check: [], probe: [] }
}

/** A rehearsal host lacks the disks that a real one has mounted, and the users and groups that came with Docker or by hand. */
function createNeededFolders({ directories, folders = [], ...needs }: PartPrerequisites): PartPrerequisites {
  const created = new Map<string, ManagedFolder>()
  for (const path of directories.map((each) => posix.normalize(each))) created.set(path, { path })
  for (const { owner, ...folder } of folders) {
    const isKnown = owner !== undefined && /^(?:root|\d+):(?:root|\d+)$/.test(owner)
    created.set(folder.path, { ...folder, ...(isKnown && { owner }) })
  }
  const sorted = [...created.values()].toSorted((a, b) => compareStrings(a.path, b.path))
  return { ...needs, directories: [], ...(sorted.length > 0 && { folders: sorted }) }
}

const dockerPattern = /(?:^|[\s=;|&(`]|bin\/|run\/)(?:docker(?:-compose|\.service|\.sock(?:et)?)?|quorate-app)(?!\S)/m

/** Whether an item's commands, scripts or units use the Docker of a host with applications, or name a published port. */
function needsContainers(
  { contents }: LabRendering,
  host: string,
  part: PartManifest,
  applications: readonly HostApplication[],
): boolean {
  if (!isCustomPart(part.id)) return false

  const actions = [...part.files.map(({ onChange }) => onChange), part.onRemove].flatMap(({ acts }) => acts)
  const commands = [...actions, ...part.check, ...part.probe].map(formatCommand).join('\n')
  if (commands === '') return false

  const pieces = part.files.filter(isRunnable).flatMap(({ content }) => contents[content] ?? [])
  const scripts = pieces.filter((piece) => typeof piece === 'string').map((text) => text.replaceAll(/^\s*#.*/gm, ''))
  const local = applications.filter((application) => application.host === host)
  if (local.length > 0 && [commands, ...scripts].some((text) => dockerPattern.test(text))) return true

  return [...commands.matchAll(/([\w.\]-]+)(?::| (?=\d+$))(\d+)\b/gm)].some(([, server = '', port]) => {
    const isLoopback = /^(?:localhost|127\.[\d.]+|1\])$/.test(server)
    const ports = (isLoopback ? local : applications).flatMap(({ services }) => services.flatMap((each) => each.ports))
    return ports.some((range) => isInRange(range, Number(port)))
  })
}

function formatCommand(command: HostAction): string {
  return 'run' in command ? command.run.join(' ') : command.unit
}

function isRunnable({ path, mode }: FileManifest): boolean {
  return /\.(?:sh|service)$|\.service\.d\//.test(path) || (Number.parseInt(mode, 8) & 0o111) !== 0
}

function isInRange({ first, last }: PublishedPort, port: number): boolean {
  return first <= port && port <= last
}

/** HAProxy then counts as up although a needed backend with a server on one of these hosts does not answer. */
export function omitBackendProbes(rendering: LabRendering, hosts: readonly string[]): LabRendering {
  const omitProbes = (group: Group): Group => {
    const members = group.members.map((member) => ({
      ...member,
      up: member.up.filter(({ peers = [] }) => !mayLackServer(rendering, hosts, peers)),
    }))
    return group.id === 'haproxy' ? { ...group, members } : group
  }
  return mapHostBundles(rendering, (bundle) => ({ ...bundle, groups: bundle.groups.map(omitProbes) }))
}

/** A deployment then accepts that a backend stops working when it moves to one of these hosts. */
export function omitBackendQueries(
  renderers: readonly Renderer[],
  rendering: LabRendering,
  hosts: readonly string[],
): readonly Renderer[] {
  return renderers.map((renderer): Renderer => {
    if (renderer.backendQuery === undefined) return renderer

    const backendQuery: Renderer['backendQuery'] = (...input) => {
      const query = renderer.backendQuery!(...input)
      const backends = query.backends.filter(({ servers }) => !mayLackServer(rendering, hosts, Object.keys(servers)))
      return { ...query, backends }
    }
    return { ...renderer, backendQuery }
  })
}

/** A server that is not named after a host has an address, which may be that of any host. */
function mayLackServer(rendering: LabRendering, hosts: readonly string[], servers: readonly string[]): boolean {
  return hosts.length > 0 && servers.some((name) => hosts.includes(name) || !Object.hasOwn(rendering.hosts, name))
}
