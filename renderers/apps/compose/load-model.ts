/** Merges Compose files, with what they include and what their services extend. */
import { posix } from 'node:path'
import { showValue } from '../../shared/display-value.ts'
import { appsFolder } from '../../shared/model/lab.ts'
import type { Interpolated, Place } from './interpolate.ts'
import { parseComposeFile, type Scope } from './parse-file.ts'
import { resolveHostPath, type ProjectReader } from './reader.ts'
import {
  getText,
  getValue,
  listEntries,
  listItems,
  listTexts,
  mergeValues,
  serviceDepth,
  type MapValue,
  type TextValue,
  type Value,
} from './values.ts'

/** Files that include each other twice would double the work with each level. */
const maxIncludes = 500
const maxExtendsDepth = 64
const includedSections = ['services', 'networks', 'volumes', 'configs', 'secrets']

interface Loader {
  readonly reader: ProjectReader
  includes: number
}

/** The files that services extend, by file. They are read with the variables of one scope. */
type BaseFiles = Map<string, Value | undefined>

/** Undefined if no file has a document. */
export function loadModel(reader: ProjectReader, files: readonly string[], scope: Scope): Value | undefined {
  return loadFiles({ reader, includes: 0 }, files, scope, [])
}

/** Returns the file of the lab that a path names, or reports that there is none. */
export function findProjectFile(
  reader: ProjectReader,
  value: Interpolated & { readonly place: Place },
  folder: string,
): string | null {
  const path = reader.resolve(value, 'this path')
  const isRemote = /^(?:[a-z]+:\/\/|git@|github\.com\/)/.test(path)
  const file = isRemote ? null : reader.toRelative(resolveHostPath(folder, path))
  if (file !== null && reader.hasFile(file)) return file

  reader.reportUnset(value)
  const own = `${appsFolder}${reader.app.name}/`
  if (file === null) {
    const message = `${showValue(path)} is outside ${own}, so a change of it would be neither reviewed nor deployed`
    reader.fail(value.place, 'app-file-outside', message, `copy the file to ${own}, and write its relative path here`)
  } else
    reader.fail(
      value.place,
      'app-file-missing',
      `${own} has no file ${showValue(file)}`,
      'add the file, or correct the path',
    )
  return null
}

function loadFiles(
  loader: Loader,
  files: readonly string[],
  scope: Scope,
  parents: readonly string[],
): Value | undefined {
  const baseFiles: BaseFiles = new Map()
  let model: Value | undefined
  for (const file of files) {
    for (const document of parseComposeFile(loader.reader, file, scope)) {
      const whole = applyIncludes(loader, document, scope, [...parents, file])
      model = mergeValues(model, applyExtends(loader.reader, whole, scope, baseFiles))
    }
  }
  return model
}

function applyIncludes(loader: Loader, document: MapValue, scope: Scope, parents: readonly string[]): MapValue {
  const entries = new Map(document.entries)
  entries.delete('include')
  for (const item of listItems(getValue(document, 'include'))) {
    const included = loadInclude(loader, item, scope, parents)
    for (const section of includedSections) {
      const [theirs, ours] = [getValue(included, section), entries.get(section)]
      if (theirs !== undefined)
        entries.set(section, ours === undefined ? theirs : mergeValues(theirs, ours, section, 1))
    }
  }
  return { ...document, entries }
}

function loadInclude(loader: Loader, item: Value, scope: Scope, parents: readonly string[]): Value | undefined {
  const { reader } = loader
  const findFiles = (paths: readonly TextValue[]) =>
    paths.flatMap((path) => findProjectFile(reader, path, scope.folder) ?? [])
  const files = findFiles(listTexts(getValue(item, 'path') ?? item))
  const [first] = files
  if (first === undefined) return undefined
  const isCycle = files.some((file) => parents.includes(file))
  if (isCycle || ++loader.includes > maxIncludes) {
    const message = isCycle
      ? `${showValue(first)} includes itself`
      : `the project includes more than ${maxIncludes} files`
    reader.fail(item.place, 'app-compose-invalid', message, 'remove this entry')
    return undefined
  }

  const ownFolder = reader.resolve(getText(item, 'project_directory'), 'this path')
  const folder =
    ownFolder === '' ? posix.dirname(`${reader.app.path}/${first}`) : resolveHostPath(scope.folder, ownFolder)
  const listed = listTexts(getValue(item, 'env_file'))
  const defaultFile = reader.toRelative(`${folder}/.env`)
  const envFiles = findFiles(listed.filter(({ text }) => text !== '/dev/null'))
  if (listed.length === 0 && defaultFile !== null && reader.hasFile(defaultFile)) envFiles.push(defaultFile)

  const variables = new Map<string, Interpolated>()
  const lookUp = (name: string) => scope.lookUp(name) ?? variables.get(name)
  for (const file of envFiles)
    for (const [name, value] of reader.readVariables(file, lookUp)) variables.set(name, value)
  return loadFiles(loader, files, { folder, lookUp }, parents)
}

function applyExtends(reader: ProjectReader, document: MapValue, scope: Scope, baseFiles: BaseFiles): MapValue {
  const services = getValue(document, 'services')
  if (services?.kind !== 'map') return document

  const readServices = (file: string) => {
    const folder = posix.dirname(`${reader.app.path}/${file}`)
    const documents = parseComposeFile(reader, file, { ...scope, folder })
    return getValue(
      documents.reduce<Value | undefined>((all, each) => mergeValues(all, each), undefined),
      'services',
    )
  }
  const extend = (service: Value, siblings: Value | undefined, chain: readonly Value[]): Value => {
    const reference = getValue(service, 'extends')
    const name = reference?.kind === 'text' ? reference : getText(reference, 'service')
    if (service.kind !== 'map' || name === undefined) return service

    const path = getText(reference, 'file')
    const file = path === undefined ? undefined : findProjectFile(reader, path, path.folder)
    if (file === null) return service
    const candidates = file === undefined ? siblings : baseFiles.getOrInsertComputed(file, readServices)
    const base = getValue(candidates, reader.resolve(name, 'this name'))
    if (base === undefined || chain.includes(base) || chain.length > maxExtendsDepth) {
      const message =
        base === undefined
          ? `there is no service ${showValue(name.text)} to extend`
          : `${showValue(name.text)} extends itself`
      const names = listEntries(candidates).map(([each]) => showValue(each))
      if (!reader.isIncomplete)
        reader.fail(
          name.place,
          'app-compose-invalid',
          message,
          `remove "extends", or name another service: ${names.slice(0, 10).join(', ')}`,
        )
      return service
    }

    const entries = new Map(service.entries)
    entries.delete('extends')
    return mergeValues(extend(base, candidates, [...chain, base]), { ...service, entries }, '', serviceDepth)
  }

  const entries = new Map([...services.entries].map(([name, service]) => [name, extend(service, services, [service])]))
  return { ...document, entries: new Map(document.entries).set('services', { ...services, entries }) }
}
