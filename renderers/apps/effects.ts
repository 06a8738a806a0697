/** Says in a review what a change means for applications and their data. */
import { isDeepStrictEqual } from 'node:util'
import {
  defineEffect,
  isManagedHost,
  isServiceHost,
  type Host,
  type Lab,
  type LabEdit,
  type LabEffect,
} from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import { isSystemPath } from '../shared/model/application-data.ts'
import { isImageUpdate } from '../shared/model/application-updates.ts'
import {
  applicationPartId,
  toRepository,
  type Application,
  type ApplicationMount,
  type ApplicationService,
} from '../shared/model/application.ts'
import { formatTruncatedList, joinWithAnd } from '../shared/words.ts'
import { resolveComposeProject } from './compose/project.ts'
import { nameMount } from './data-words.ts'
import { listAppDefinitions, listNeighbors, type AppDefinition } from './definitions.ts'
import { changesOnlyImages, describeUpdate } from './update-effects.ts'

const removed = defineEffect('application-removed', 'notice', 'Removes', 'application')
const renamed = defineEffect('application-renamed', 'info', 'Renames', 'application')
const hostsChanged = defineEffect('application-hosts-changed', 'notice', 'Changes the hosts of', 'application')
const relocated = defineEffect('application-relocated', 'notice', 'May leave behind the data of', 'application')
const mountChanged = defineEffect('application-mount-changed', 'notice', 'Changes the storage of', 'application')

interface AppVersion extends AppDefinition {
  readonly application: Application
  readonly hosts: readonly Host[]
}

/** Both versions are set for a rename too. */
interface AppChange {
  readonly old: AppVersion | undefined
  readonly next: AppVersion | undefined
}

export function describeAppEffects(before: Lab, after: Lab): readonly LabEffect[] {
  return listAppChanges(before, after).flatMap(({ old, next }) => {
    if (old === undefined) return []
    if (next === undefined) return describeRemoval(old, after)
    const update = isUpdate(old, next) ? describeUpdate(old, next, listOtherUsers(old, next, before, after)) : []
    return [...update, ...describeHosts(old, next, after), ...describeLocation(old, next), ...describeMounts(old, next)]
  })
}

/** Removals, renames and updates have effects, which name them. */
export function describeAppEdits(before: Lab, after: Lab): readonly LabEdit[] {
  return listAppChanges(before, after).flatMap(({ old, next }) => {
    const action = next === undefined ? null : chooseAction(old, next)
    return action === null
      ? []
      : { action, subject: next!.name, noun: 'application', part: applicationPartId(next!.name) }
  })
}

function chooseAction(old: AppVersion | undefined, next: AppVersion): string | null {
  if (old === undefined) return 'Adds'

  if (isUpdate(old, next) && changesOnlyImages(old, next)) return null

  const [oldContent, nextContent] = [old, next].map(({ entry, files }) => [{ ...entry, hosts: [] }, files])
  return old.name !== next.name || isDeepStrictEqual(oldContent, nextContent) ? null : 'Configures'
}

/** On a new host, the application has no data to save. */
function isUpdate(old: AppVersion, next: AppVersion): boolean {
  return sharesHost(old, next) && isImageUpdate(old.application, next.application)
}

/** Both versions of the other applications, because their steps may run before or after the update. */
function listOtherUsers(old: AppVersion, next: AppVersion, before: Lab, after: Lab): readonly Application[] {
  const neighbors = [...listNeighbors(before, old), ...listNeighbors(after, next)]
  return neighbors.map((app) => resolveComposeProject(app).application)
}

function listAppChanges(before: Lab, after: Lab): readonly AppChange[] {
  const [olds = [], nexts = []] = [before, after].map(listVersions)
  const gone = new Set(olds.filter((old) => nexts.every(({ name }) => name !== old.name)))
  const changes = nexts.map((next) => {
    const old = olds.find(({ name }) => name === next.name) ?? gone.values().find((each) => isRename(each, next))
    if (old !== undefined) gone.delete(old)
    return { old, next }
  })
  return [...changes, ...gone.values().map((old) => ({ old, next: undefined }))]
}

function listVersions(lab: Lab): readonly AppVersion[] {
  return listAppDefinitions(lab).map((app) => ({
    ...app,
    application: resolveComposeProject(app).application,
    hosts: Object.values(lab.hosts).filter((host) => isServiceHost(host, app.entry.hosts)),
  }))
}

/** The lab has no record of a rename, so this goes by the project, the folder, or the services and their images. */
function isRename(old: AppVersion, next: AppVersion): boolean {
  const [oldServices, nextServices] = [old, next].map(({ application }) =>
    application.services.map((service) => [service.name, toRepository(service)]),
  )
  const isSameProject = old.application.project === next.application.project
  return isSameProject || old.path === next.path || isDeepStrictEqual(oldServices, nextServices)
}

/** A guest that is renamed keeps its VMID, and its data. */
function includesHost(hosts: readonly Host[], { name, guest }: Host): boolean {
  return hosts.some((host) => host.name === name || (guest?.vmid != null && host.guest?.vmid === guest.vmid))
}

function formatHosts(hosts: readonly Host[]): string {
  const names = hosts.map(({ name }) => name)
  return formatTruncatedList(names, 4)
}

/** Nothing is deployed to a host that leaves the lab or gets "os: other", and its own effect says what happens to it. */
function listRemainingHosts(hosts: readonly Host[], after: Lab): readonly Host[] {
  return hosts.filter((host) => includesHost(Object.values(after.hosts).filter(isManagedHost), host))
}

function describeRemoval({ name, path, hosts }: AppVersion, after: Lab): readonly LabEffect[] {
  const remaining = listRemainingHosts(hosts, after)
  if (remaining.length === 0) {
    const hasHosts = hosts.some((host) => includesHost(Object.values(after.hosts), host))
    return [removed(name, `${name} leaves the lab${hasHosts ? ', but is not stopped' : ' together with its hosts'}.`)]
  }

  const data = `Its volumes and the data in ${path} stay, so a revert brings it back.`
  return [removed(name, `The containers of ${name} stop on ${formatHosts(remaining)}. ${data}`)]
}

function describeHosts(old: AppVersion, next: AppVersion, after: Lab): readonly LabEffect[] {
  const { name } = next
  const added = next.hosts.filter((host) => !includesHost(old.hosts, host))
  const left = listRemainingHosts(old.hosts, after).filter((host) => !includesHost(next.hosts, host))
  if (old.hosts.length === 0 || added.length + left.length === 0) return []

  const sentences = [
    `The data of ${name} does not move.`,
    ...(added.length === 0
      ? []
      : [`${name} starts on ${formatHosts(added)} without the data from ${formatHosts(old.hosts)}.`]),
    ...(left.length === 0 ? [] : [`Its containers stop on ${formatHosts(left)}, and the data stays there.`]),
  ]
  return [hostsChanged(name, sentences.join(' '))]
}

function sharesHost(old: AppVersion, next: AppVersion): boolean {
  return old.hosts.some((host) => includesHost(next.hosts, host))
}

function describeLocation(old: AppVersion, next: AppVersion): readonly LabEffect[] {
  const { name } = next
  const keys = sharesHost(old, next)
    ? (['project', 'path'] as const).filter((key) => old.application[key] !== next.application[key])
    : []
  const rename = old.name === name ? [] : [renamed(old.name, `${old.name} is renamed to ${name}.`)]
  if (keys.length === 0) return rename

  const changes = joinWithAnd(keys.map((key) => `the ${key} ${next.application[key]}`))
  const lines = joinWithAnd(keys.map((key) => `"${key}: ${old.application[key]}"`))
  const advice = `To keep the data, give ${name} ${lines} in services/apps.yaml.`
  const detail = `${name} gets ${changes}. The deployment refuses that if data would stay behind. ${advice}`
  return [...rename, relocated(name, detail)]
}

/** The mounts that a Compose edit drops or replaces. Those that only follow a new project or path are left out. */
function describeMounts(old: AppVersion, next: AppVersion): readonly LabEffect[] {
  if (!sharesHost(old, next)) return []

  const { name, services } = next.application
  const used = new Set(
    services.flatMap(({ mounts }) => mounts.flatMap((mount) => [mount.source, identify(mount, next)])),
  )
  const holdsData = ({ kind, source, isWritable }: ApplicationMount) =>
    isWritable &&
    (kind !== 'bind' || !(isSystemPath(source) || Object.hasOwn(old.files, source.slice(old.path.length + 1))))

  const details = old.application.services.flatMap((service) =>
    service.mounts.filter(holdsData).flatMap((mount) => {
      const current = services.find((each) => each.name === service.name)
      const replacement = current?.mounts.find(({ target }) => target === mount.target)
      const isKept =
        mount.kind === 'anonymous'
          ? replacement?.kind === 'anonymous'
          : used.has(mount.source) || used.has(identify(mount, old))
      if (isKept) return []
      const heir =
        current === undefined && mount.kind === 'anonymous' ? findRenamedService(service, old, next) : undefined
      if (heir !== undefined)
        return `${heir.name} of ${name} does not get ${nameMount(mount)} from ${service.name}, so the deployment refuses the new name if that volume has data.`
      if (replacement === undefined)
        return `${name} no longer mounts ${nameMount(mount)}. That data stays on the host, unused.`
      const refusal =
        replacement.kind === 'anonymous' ? '' : ', so the deployment refuses that if only the old one has data'
      return `${name} mounts ${nameMount(replacement)} in place of ${nameMount(mount)}. The data is not copied${refusal}.`
    }),
  )
  return unique(details).map((detail) => mountChanged(name, detail))
}

function findRenamedService(service: ApplicationService, old: AppVersion, next: AppVersion) {
  const oldNames = new Set(old.application.services.map(({ name }) => name))
  return next.application.services.find(
    (each) => !oldNames.has(each.name) && toRepository(each) === toRepository(service),
  )
}

/** The same for a mount whose project only gets another name or folder. */
function identify({ kind, source }: ApplicationMount, { application: { project, path } }: AppVersion): string {
  const prefix = kind === 'bind' ? `${path}/` : `${project}_`
  return `${source}/`.startsWith(prefix) ? `${kind} ${source.slice(prefix.length)}` : source
}
