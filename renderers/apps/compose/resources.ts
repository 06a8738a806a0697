/** The volumes, networks, configs and secrets that a service uses. */
import { posix } from 'node:path'
import { omitUndefined, unique } from '../../shared/collections.ts'
import { showValue } from '../../shared/display-value.ts'
import type { ApplicationMount, VolumeBacking } from '../../shared/model/application.ts'
import type { Place } from './interpolate.ts'
import type { Scope } from './parse-file.ts'
import { ProjectReader, resolveHostPath } from './reader.ts'
import {
  getText,
  getValue,
  isResolved,
  listEntries,
  listItems,
  listTexts,
  parseBoolean,
  toMap,
  type Value,
} from './values.ts'

/** A project whose files are merged. */
export interface LoadedProject {
  readonly reader: ProjectReader
  readonly name: string
  readonly model: Value | undefined
  readonly scope: Scope
}

/** A volume or a network. */
export interface Resource {
  /** Docker's name. */
  readonly name: string
  readonly isExternal: boolean
  /** Undefined if the project does not declare it. */
  readonly definition: Value | undefined
}

export interface ServiceMount {
  readonly mount: ApplicationMount
  readonly place: Place
  /** Set for a config or a secret. */
  readonly isFile?: true
}

function resolveResource(
  { reader, name, model }: LoadedProject,
  section: 'volumes' | 'networks',
  key: string,
  usedAt: Place | null,
): Resource {
  const definition = getValue(model, section, key)
  if (definition === undefined && usedAt !== null && !reader.isIncomplete) {
    const message = `${showValue(key)} is not declared under "${section}" at the top level`
    const help =
      section === 'volumes' ? 'declare it there, or start it with "./" if it is a folder' : 'declare it there'
    reader.report(usedAt, { rule: 'app-compose-invalid', message, help })
  }

  const isExternal =
    getValue(definition, 'external')?.kind === 'map' || parseBoolean(getText(definition, 'external')) === true
  const own = getText(definition, 'name') ?? getText(definition, 'external', 'name')
  for (const text of listTexts(definition)) reader.reportUnset(text)
  return { name: reader.resolve(own, 'this name') || (isExternal ? key : `${name}_${key}`), isExternal, definition }
}

export function readNetworks(project: LoadedProject, service: Value): readonly Resource[] {
  if (project.reader.resolve(getText(service, 'network_mode'), 'the network mode') !== '') return []
  const listed = listEntries(toMap(getValue(service, 'networks')))
  if (listed.length === 0) return [resolveResource(project, 'networks', 'default', null)]
  return listed.map(([key, { place }]) => resolveResource(project, 'networks', key, key === 'default' ? null : place))
}

/** Of two mounts with one target, the later one counts. Compose mounts the configs and secrets that are files. */
export function readMounts(project: LoadedProject, service: Value): readonly ServiceMount[] {
  const mounts = new Map<string, ServiceMount>()
  for (const item of listItems(getValue(service, 'volumes'))) {
    const { type, source, isWritable, ...fields } = readVolumeFields(project.reader, item)
    const target = posix.resolve('/', fields.target)
    const add = (kind: ApplicationMount['kind'], name: string, backing?: VolumeBacking, key?: string) => {
      const mount = omitUndefined({ kind, source: name, target, isWritable, backing, key })
      mounts.set(target, { mount, place: item.place })
    }
    if (type === 'bind') add('bind', resolveHostPath(item.folder, source))
    else if (type !== 'volume') mounts.delete(target)
    else if (source === '') add('anonymous', '')
    else {
      const volume = resolveResource(project, 'volumes', source, isResolved(item) ? item.place : null)
      const key = volume.name === `${project.name}_${source}` ? undefined : source
      if (volume.isExternal) add('external', volume.name)
      else add('volume', volume.name, readBacking(volume.definition), key)
    }
  }

  for (const { target, definition } of listConfigsAndSecrets(project, service)) {
    const file = getText(definition, 'file')
    if (file === undefined) continue
    const source = resolveHostPath(file.folder, project.reader.resolve(file, 'this path'))
    mounts.set(target, { mount: { kind: 'bind', source, target, isWritable: false }, place: file.place, isFile: true })
  }
  return [...mounts.values()]
}

/** Undefined for a plain volume of the local driver. */
function readBacking(volume: Value | undefined): VolumeBacking | undefined {
  const [type, options, device] = ['type', 'o', 'device'].map((key) => getText(volume, 'driver_opts', key)?.text ?? '')
  if ((getText(volume, 'driver')?.text || 'local') !== 'local') return { kind: 'share' }
  if (type === 'tmpfs') return { kind: 'memory' }
  if (!device) return undefined
  return /(?:^|,)r?bind(?:,|$)/.test(options!)
    ? { kind: 'folder', path: posix.resolve('/', device) }
    : { kind: 'share' }
}

/** Docker's name for each key under "volumes". */
export function readVolumeNames(project: LoadedProject): ReadonlyMap<string, string> {
  // The mistakes in a volume count only where a service uses it.
  const draft = { ...project, reader: new ProjectReader(project.reader.app) }
  const keys = listEntries(getValue(project.model, 'volumes')).map(([key]) => key)
  return new Map(keys.map((key) => [key, resolveResource(draft, 'volumes', key, null).name]))
}

function readVolumeFields(
  reader: ProjectReader,
  item: Value,
): Record<'type' | 'source' | 'target', string> & { isWritable: boolean } {
  if (item.kind !== 'text') {
    const read = (key: string) => reader.resolve(getText(item, key), 'this mount')
    const isWritable = parseBoolean(getText(item, 'read_only')) !== true
    return { type: read('type'), source: read('source'), target: read('target'), isWritable }
  }

  const [first = '', target, options = ''] = reader.resolve(item, 'this mount').split(':')
  if ((first === '' || target === '') && isResolved(item)) {
    const message = `${showValue(item.text)} is not a valid mount, because one side is empty`
    reader.report(item.place, {
      rule: 'app-compose-invalid',
      message,
      help: 'write SOURCE:TARGET, and set the variables in it',
    })
  }
  if (target === undefined) return { type: 'volume', source: '', target: first, isWritable: true }
  const isWritable = options.split(',').findLast((option) => option === 'ro' || option === 'rw') !== 'ro'
  return { type: /^[./~]/.test(first) ? 'bind' : 'volume', source: first, target, isWritable }
}

/** With the path of each in the container. */
export function listConfigsAndSecrets(
  { model }: LoadedProject,
  service: Value,
): readonly { readonly target: string; readonly definition: Value | undefined }[] {
  const byTarget = new Map<string, Value | undefined>()
  for (const [section, folder] of [
    ['configs', '/'],
    ['secrets', '/run/secrets'],
  ] as const) {
    for (const item of listItems(getValue(service, section))) {
      const key = (item.kind === 'text' ? item : getText(item, 'source'))?.text ?? ''
      byTarget.set(posix.resolve(folder, getText(item, 'target')?.text || key), getValue(model, section, key))
    }
  }
  return [...byTarget].map(([target, definition]) => ({ target, definition }))
}

/** The configs and secrets that Compose copies into the container. Null if there are none. */
export function readCopies(
  project: LoadedProject,
  service: Value,
): { readonly definitions: string; readonly secrets: readonly string[] } | null {
  const { reader, scope } = project
  const copies = listConfigsAndSecrets(project, service).flatMap(({ target, definition }) => {
    const variable = getText(definition, 'environment')
    if (variable === undefined) {
      const content = getText(definition, 'content')
      return content === undefined ? [] : [{ target, ...content }]
    }
    const name = reader.resolve(variable, 'this name')
    return [{ target, ...reader.requireVariable(name, variable.place, scope.lookUp) }]
  })
  if (copies.length === 0) return null

  for (const copy of copies) reader.reportUnset(copy)
  const definitions = JSON.stringify(copies.map(({ target, text }) => [target, text]))
  return { definitions, secrets: unique(copies.flatMap(({ secrets }) => secrets)).toSorted() }
}
