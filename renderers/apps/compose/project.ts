/** Reads an application's files as Compose would. */
import { posix } from 'node:path'
import type { Finding } from '../../renderer.ts'
import { unique } from '../../shared/collections.ts'
import { showValue } from '../../shared/display-value.ts'
import type { Application } from '../../shared/model/application.ts'
import type { AppDefinition } from '../definitions.ts'
import { checkDependencies, listDependencies, type Dependency } from './dependencies.ts'
import { listFixedSettings } from './fixed-settings.ts'
import { plainText, type Interpolated, type Place, type VariableLookup } from './interpolate.ts'
import { findProjectFile, loadModel } from './load-model.ts'
import { parseComposeFile, type Scope } from './parse-file.ts'
import { ProjectReader, startOfFile } from './reader.ts'
import { readCopies, readNetworks, readVolumeNames, type LoadedProject, type Resource } from './resources.ts'
import { toSaveSelector } from './save.ts'
import { readServices, type ComposeService } from './services.ts'
import { getText, type TextValue } from './values.ts'

export interface ComposeProject {
  readonly application: Application
  /** The Compose files in the order in which they are merged, relative to the project's folder. */
  readonly composeFiles: readonly string[]
  /** The name that Compose chooses if somebody runs it in the project's folder with the lab's own .env. */
  readonly nameByHand: string
  /**
   * By service, its configs and secrets that come from `content` or `environment`. Compose copies those into a container,
   * and does not notice when they change. `definitions` is their interpolated text, in which `secrets` are unresolved.
   */
  readonly copied: Readonly<Record<string, { readonly definitions: string; readonly secrets: readonly string[] }>>
  readonly dependencies: readonly Dependency[]
  /** The services of `application`, with the places of their values. */
  readonly services: readonly ComposeService[]
  /** The networks that they use. */
  readonly networks: readonly Resource[]
  /** Docker's name for each key under "volumes". */
  readonly volumeNames: ReadonlyMap<string, string>
  /** The files of the lab that Compose itself reads. */
  readonly readFiles: ReadonlySet<string>
  /** The variables that anything refers to. */
  readonly usedVariables: ReadonlySet<string>
  /** The mistakes that show while the files are read. */
  readonly findings: readonly Finding[]
  /** False if a file could not be read, so that the rest may look wrong although it is not. */
  readonly isComplete: boolean
}

type Variables = ReadonlyMap<string, Interpolated & { readonly place: Place }>

/** In Compose's order of preference. Any of the override files goes with any of the others. */
const defaultFiles = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml']
const overrideFiles = [
  'compose.override.yml',
  'compose.override.yaml',
  'docker-compose.override.yml',
  'docker-compose.override.yaml',
]

const cache = new WeakMap<AppDefinition, ComposeProject>()

/** Never throws, whatever the files. */
export function resolveComposeProject(app: AppDefinition): ComposeProject {
  return cache.getOrInsertComputed(app, readProject)
}

function readProject(app: AppDefinition): ComposeProject {
  const reader = new ProjectReader(app)
  const { variables, scope: byHand } = readEnvFile(reader, null)
  reader.resolve(variables.get('COMPOSE_PROFILES'), 'the list of profiles')
  const composeFiles = selectComposeFiles(reader, variables)
  const ownName = readProjectName(reader, variables, composeFiles, byHand)
  const name = app.entry.project ?? (ownName || app.name)
  const nameByHand = ownName || normalizeProjectName(posix.basename(app.path))

  // If the names differ, the host's .env starts with the project's name.
  const { lookUp } = name === nameByHand ? byHand : readEnvFile(reader, name).scope
  const scope: Scope = {
    folder: app.path,
    lookUp: (each) => (each === 'COMPOSE_PROJECT_NAME' ? plainText(name) : lookUp(each)),
  }
  const project: LoadedProject = { reader, name, scope, model: loadModel(reader, composeFiles, scope) }

  const active = readServices(project)
  checkDependencies(project, active)
  const services = active.filter(({ replicas }) => replicas !== 0)
  const networks = active.flatMap(({ definition }) => readNetworks(project, definition))
  const listNetworks = (isExternal: boolean) =>
    unique(networks.filter((network) => network.isExternal === isExternal).map((network) => network.name)).toSorted()
  const copied = services.flatMap(({ summary, definition }) => {
    const copies = readCopies(project, definition)
    return copies === null ? [] : [[summary.name, copies] as const]
  })
  const fixedSettings = listFixedSettings(project)
  const volumeNames = readVolumeNames(project)
  const save = app.entry.save?.map((entry) => toSaveSelector(entry, app.path, volumeNames))

  return {
    application: {
      name: app.name,
      project: name,
      path: app.path,
      services: services.map(({ summary }) => summary),
      networks: listNetworks(false),
      externalNetworks: listNetworks(true).filter((network) => !listNetworks(false).includes(network)),
      ...(fixedSettings.length > 0 && { fixedSettings }),
      ...(save !== undefined && { save: unique(save).toSorted() }),
    },
    composeFiles,
    nameByHand,
    copied: Object.fromEntries(copied),
    dependencies: listDependencies(services),
    services,
    networks,
    volumeNames,
    readFiles: reader.readFiles,
    usedVariables: reader.usedVariables,
    findings: reader.findings,
    isComplete: !reader.isIncomplete && composeFiles.length > 0,
  }
}

/** On the host, Compose runs with only three variables, which override .env. See `run_docker` in program/base.sh. */
function readEnvFile(
  reader: ProjectReader,
  projectName: string | null,
): { readonly variables: Variables; readonly scope: Scope } {
  const { path, entry } = reader.app
  const fixed = new Map<string, Interpolated>([
    ...(entry.secrets ?? []).map((name) => [name, { ...plainText(`\${${name}}`), secrets: [name] }] as const),
    ['PATH', plainText('/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin')],
    ['HOME', plainText('/root')],
    ['PWD', plainText(path)],
  ])
  if (projectName !== null) fixed.set('COMPOSE_PROJECT_NAME', plainText(projectName))

  const variables: Variables = reader.hasFile('.env')
    ? reader.readVariables('.env', (name) => fixed.get(name))
    : new Map()
  const lookUp: VariableLookup = (name) => fixed.get(name) ?? variables.get(name)
  return { variables, scope: { folder: path, lookUp } }
}

function selectComposeFiles(reader: ProjectReader, variables: Variables): readonly string[] {
  const listed = variables.get('COMPOSE_FILE')
  if (listed !== undefined && listed.text !== '') {
    const paths = listed.text.split(variables.get('COMPOSE_PATH_SEPARATOR')?.text || ':')
    const files = paths.flatMap((text) => findProjectFile(reader, { ...listed, text }, reader.app.path) ?? [])
    if (files[0]?.includes('/')) {
      const message = `Compose would take the folder of ${showValue(files[0])} for the project's folder`
      reader.fail(
        listed.place,
        'app-compose-invalid',
        message,
        'list a file beside .env first, or remove this line and let compose.yaml include the files',
      )
    }
    return files
  }

  return [defaultFiles, overrideFiles].flatMap((names) => {
    if (!defaultFiles.some((name) => reader.hasFile(name))) return []
    const [used, ...ignored] = names.filter((name) => reader.hasFile(name))
    for (const file of ignored) {
      const message = `Compose ignores this file, because it prefers ${used}`
      const help = 'remove one of the two, or list the files as COMPOSE_FILE in .env'
      reader.report(startOfFile(file), { rule: 'app-compose-file-ambiguous', level: 'acceptable', message, help })
    }
    return used ?? []
  })
}

/** Empty if the project's files do not choose one. */
function readProjectName(reader: ProjectReader, variables: Variables, files: readonly string[], scope: Scope): string {
  const isOverridden = reader.app.entry.project !== undefined
  const resolve = (value: Interpolated & { readonly place: Place }) => {
    if (isOverridden) return value.text
    reader.reportUnset(value)
    return reader.resolve(value, "the project's name")
  }

  const variable = variables.get('COMPOSE_PROJECT_NAME')
  if (variable !== undefined && variable.text !== '') {
    const name = resolve(variable)
    if (name === normalizeProjectName(name) || isOverridden) return name
    const help = 'use lower-case letters, digits, hyphens and underscores, starting with a letter or digit'
    if (variable.secrets.length === 0)
      reader.fail(variable.place, 'app-compose-invalid', `${showValue(name)} is not a valid project name`, help)
    return normalizeProjectName(name)
  }

  // The other values may refer to the name, so their mistakes are found when the files are read again.
  const draft = new ProjectReader(reader.app)
  const named = files.filter((file) => /\bname["']?\s*:/.test(reader.readFile(file)))
  const documents = named.flatMap((file) => parseComposeFile(draft, file, scope))
  const value: TextValue | undefined = documents.flatMap((document) => getText(document, 'name') ?? []).at(-1)
  return value === undefined
    ? ''
    : normalizeProjectName(
        resolve({ ...value, unset: value.unset.filter(({ name }) => name !== 'COMPOSE_PROJECT_NAME') }),
      )
}

function normalizeProjectName(name: string): string {
  return name
    .toLowerCase()
    .replaceAll(/[^a-z0-9_-]/g, '')
    .replace(/^[_-]+/, '')
}
