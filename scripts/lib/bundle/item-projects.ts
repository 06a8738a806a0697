/** What the commands of a custom item do with Docker and with Compose projects. Pure. */
import type { HostAction } from '../../../renderers/renderer.ts'
import { listProgramCalls, listSystemctlCalls } from '../../../renderers/shared/boot/systemctl-calls.ts'
import { normalizePath } from '../../../renderers/shared/formats/normalize-path.ts'
import type { Application } from '../../../renderers/shared/model/application.ts'
import { isCustomPart } from '../../../renderers/shared/model/part.ts'
import type { HostConfigBundle, PartManifest } from './rendering.ts'

/** Stopping any of these stops the containers, or keeps them from starting at boot. */
export const dockerUnits: readonly string[] = ['docker.service', 'docker.socket', 'containerd.service']

interface ComposeCall {
  readonly verb: string
  /** Undefined if the command leaves the name to the Compose file or its folder. */
  readonly project: string | undefined
  readonly folder: string | undefined
}

const composeFileName = /^(?:docker-)?compose\.ya?ml$/
const optionsWithValue = /^(?:-[fp]|--(?:file|project-name|project-directory|env-file|profile|ansi|progress|parallel))$/

export function listApplications(bundle: HostConfigBundle | null | undefined): readonly Application[] {
  return bundle?.parts.flatMap(({ application }) => application ?? []) ?? []
}

/** All files of a custom item have the same actions. */
export function listChangeActions({ files }: PartManifest): readonly HostAction[] {
  return files[0]?.onChange.acts ?? []
}

/** One host before and after a change. */
export interface HostVersions {
  readonly old: HostConfigBundle | undefined
  readonly next: HostConfigBundle | undefined
}

/** The applications that run a project of the item from now on. */
export function listSuccessors({ old, next }: HostVersions, item: string): readonly Application[] {
  if (!isCustomPart(item)) return []
  return listApplications(next).filter(
    (application) => runsProject(findPart(old, item), application) && !runsProject(findPart(next, item), application),
  )
}

/** If the part is an application that is removed: the item that runs its project from now on. */
export function findHeir({ old, next }: HostVersions, part: string): PartManifest | undefined {
  const application = findPart(old, part)?.application
  if (application === undefined || findPart(next, part) !== undefined) return undefined

  // An item that has only called Compose on the application's file cannot run the project without it.
  const canRun = (item: PartManifest) => hasComposeFile(item) || !runsProject(findPart(old, item.id), application)
  return next?.parts.find((item) => runsProject(item, application) && canRun(item))
}

function findPart(bundle: HostConfigBundle | undefined, id: string): PartManifest | undefined {
  return bundle?.parts.find((part) => part.id === id)
}

/**
 * Whether the part is a custom item that starts or stops the application's project. An item that gives its projects
 * other names does not, even in the same folder.
 */
export function runsProject(item: PartManifest | undefined, application: Application): boolean {
  if (item === undefined || !isCustomPart(item.id)) return false

  const calls = [
    ...listComposeCalls(listChangeActions(item)).filter(({ verb }) => verb === 'up'),
    ...listComposeCalls(item.onRemove.acts).filter(({ verb }) => ['down', 'stop', 'rm', 'kill'].includes(verb)),
  ]
  const names = calls.flatMap(({ project }) => project ?? [])
  if (names.length > 0) return names.includes(application.project)
  return calls.some((call) => isForProject(call, application)) || hasComposeFile(item, application.path)
}

/** Without `folder`, a Compose file anywhere counts. */
function hasComposeFile({ files }: PartManifest, folder?: string): boolean {
  return files.some(({ path }) => composeFileName.test(baseName(path)) && (folder ?? dirName(path)) === dirName(path))
}

/** Whether a command needs the application's project or one of its containers. */
export function usesProject(acts: readonly HostAction[], application: Application): boolean {
  if (listComposeCalls(acts).some((call) => isForProject(call, application))) return true

  const containers = application.services.map((each) => each.containerName ?? `${application.project}-${each.name}-1`)
  return listCalls(acts).some(
    ([program, verb, ...words]) =>
      program === 'docker' &&
      !['network', 'volume', 'run', 'pull', 'compose'].includes(verb ?? '') &&
      words.some((word) => containers.includes(word)),
  )
}

/** Whether the action runs Compose, and for none of these applications. */
export function isForOtherProjects(act: HostAction, applications: readonly Application[]): boolean {
  const calls = listComposeCalls([act])
  const isOther = ({ project }: ComposeCall) =>
    project !== undefined && applications.every((each) => each.project !== project)
  return calls.length > 0 && calls.every(isOther)
}

export function needsDocker(acts: readonly HostAction[]): boolean {
  return (
    listSystemctlCalls(acts).some(({ unit }) => dockerUnits.includes(unit)) ||
    listCalls(acts).some(([program]) => program === 'docker' || program === 'docker-compose')
  )
}

export function isDockerPackage(name: string): boolean {
  return /^(?:docker|containerd)(?:$|[.-])/.test(name)
}

/** Whether the action stops, disables or uninstalls Docker. */
export function endsDocker(act: HostAction): boolean {
  const uninstalls = ([program = '', ...words]: readonly string[]) =>
    /^apt(?:-get)?$/.test(program) && words.some((word) => /remove$|purge$/.test(word)) && words.some(isDockerPackage)
  const stops = listSystemctlCalls([act]).filter(({ verb }) => ['stop', 'disable', 'mask'].includes(verb))
  return stops.some(({ unit }) => dockerUnits.includes(unit)) || listCalls([act]).some(uninstalls)
}

function isForProject({ project, folder }: ComposeCall, application: Application): boolean {
  if (project !== undefined) return project === application.project
  return folder !== undefined && (folder === application.path || baseName(folder) === application.project)
}

function listCalls(acts: readonly HostAction[]): readonly (readonly string[])[] {
  return acts.flatMap((act) => ('run' in act ? listProgramCalls(act.run) : []))
}

function listComposeCalls(acts: readonly HostAction[]): readonly ComposeCall[] {
  return acts.flatMap((act) => {
    const calls: ComposeCall[] = []
    let folder: string | undefined
    for (const [program, ...words] of listCalls([act])) {
      if (program === 'cd') folder = words[0]
      if (program === 'docker-compose') calls.push(parseComposeCall(words, folder))
      if (program === 'docker' && words[0] === 'compose') calls.push(parseComposeCall(words.slice(1), folder))
    }
    return calls
  })
}

function parseComposeCall(given: readonly string[], workingFolder = '/'): ComposeCall {
  const words = given.flatMap((word) => (word.startsWith('-') ? word.split(/=(.*)/s, 2) : word))
  const options = new Map<string, string>()
  while (words[0]?.startsWith('-') === true) {
    const option = words.shift()!
    if (optionsWithValue.test(option)) options.getOrInsert(option, words.shift() ?? '')
  }

  const file = options.get('-f') ?? options.get('--file')
  const named = options.get('--project-directory') ?? (file === undefined ? '' : dirName(file))
  const folder = normalizePath(named.startsWith('/') ? named : `${workingFolder}/${named}`)
  const project = options.get('-p') ?? options.get('--project-name')
  // A shell variable may hold any name.
  const isLiteral = project !== undefined && /^[\w-]+$/.test(project)
  return { verb: words[0] ?? '', project: isLiteral ? project : undefined, folder: folder === '/' ? undefined : folder }
}

function baseName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1)
}

function dirName(path: string): string {
  return path.slice(0, Math.max(path.lastIndexOf('/'), 0))
}
