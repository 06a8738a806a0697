/** The services that Compose starts, and the mistakes in each. */
import { compareStrings, omitUndefined, unlessEmpty } from '../../shared/collections.ts'
import { showValue } from '../../shared/display-value.ts'
import type { ApplicationService } from '../../shared/model/application.ts'
import { appsFolder } from '../../shared/model/lab.ts'
import { plainText, type Interpolated } from './interpolate.ts'
import { readPorts, type PortMapping } from './ports.ts'
import { resolveHostPath } from './reader.ts'
import { listConfigsAndSecrets, readMounts, type LoadedProject, type ServiceMount } from './resources.ts'
import { getText, getValue, listEntries, listItems, listTexts, parseBoolean, toMap, type Value } from './values.ts'

export interface ComposeService {
  readonly summary: ApplicationService
  readonly definition: Value
  readonly replicas: number
  readonly ports: readonly PortMapping[]
  readonly mounts: readonly ServiceMount[]
}

/** The services of the active profiles, sorted by name. It includes those with 0 replicas. */
export function readServices(project: LoadedProject): readonly ComposeService[] {
  const { reader, model, scope } = project
  const profiles = (scope.lookUp('COMPOSE_PROFILES')?.text ?? '').split(',').map((profile) => profile.trim())
  const isActive = (service: Value) => {
    const own = listTexts(getValue(service, 'profiles')).map((profile) => reader.resolve(profile, 'this profile'))
    return own.length === 0 || profiles.includes('*') || own.some((profile) => profiles.includes(profile))
  }
  return listEntries(getValue(model, 'services'))
    .filter(([, service]) => isActive(service) && getValue(service, 'provider') === undefined)
    .toSorted(([a], [b]) => compareStrings(a, b))
    .map(([name, service]) => readService(project, name, service))
}

function readService(project: LoadedProject, name: string, definition: Value): ComposeService {
  const { reader } = project
  if (!/^[\w.-]+$/.test(name))
    reader.fail(
      definition.place,
      'app-compose-invalid',
      `${showValue(name)} is not a valid name for a service`,
      'use letters, digits, ".", "_" and "-"',
    )

  // Nothing is built, so the variables under "build" have no effect.
  const used = listEntries(definition).flatMap(([key, value]) => (key === 'build' || key.startsWith('x-') ? [] : value))
  const files = listConfigsAndSecrets(project, definition).map((each) => each.definition)
  for (const text of [...used, ...files].flatMap(listTexts)) reader.reportUnset(text)
  readEnvironment(project, definition)

  const read = (what: string, ...path: readonly string[]) =>
    unlessEmpty(reader.resolve(getText(definition, ...path), what))
  const replicas = Number(read('the scale', 'scale') ?? read('the scale', 'deploy', 'replicas') ?? 1)
  const networkMode = getText(definition, 'network_mode')?.text ?? ''
  // Docker ignores the ports of a container in the host's network.
  const ports = networkMode === 'host' ? [] : readPorts(reader, definition)
  const mounts = readMounts(project, definition)
  const summary = omitUndefined({
    name,
    image: read('the image', 'image') ?? '',
    platform: read('the platform', 'platform'),
    containerName: read("the container's name", 'container_name'),
    networkMode: /^(?:host$|container:)/.test(networkMode) ? networkMode : undefined,
    mounts: mounts.map(({ mount }) => mount),
    ports: ports.map(({ published }) => published),
  })
  return { summary, definition, replicas, ports, mounts }
}

/** Finds the variables that reach the container without a "$", and the mistakes in its `env_file`. */
function readEnvironment({ reader, scope }: LoadedProject, service: Value): void {
  const own = new Map<string, Interpolated>()
  for (const [name, value] of listEntries(toMap(getValue(service, 'environment')))) {
    if (value.kind === 'null') reader.usedVariables.add(name)
    else own.set(name, plainText(value.kind === 'text' ? value.text : ''))
  }

  const earlier = new Map<string, Interpolated>()
  const { name: app, entry } = reader.app
  for (const item of listItems(getValue(service, 'env_file'))) {
    const path = item.kind === 'text' ? item : getText(item, 'path')
    if (path === undefined || path.unset.length > 0) continue
    // A file outside the project's folder is the host's own.
    const file = reader.toRelative(resolveHostPath(path.folder, reader.resolve(path, 'this path')))
    if (file === null) continue

    const secrets = file === '.env' ? (entry.secrets ?? []) : []
    for (const secret of secrets) if (!own.has(secret)) reader.usedVariables.add(secret)
    if (!reader.hasFile(file)) {
      if (secrets.length > 0 || path.text.startsWith('/') || parseBoolean(getText(item, 'required')) === false) continue
      const example = reader.findExample(file)
      const message = `${appsFolder}${app}/ has no file ${showValue(file)}, without which Compose does not start`
      const help =
        example === undefined
          ? 'add the file, and make sure that .gitignore does not list it'
          : `copy ${example} to that name`
      reader.report(path.place, { rule: 'app-env-file-missing', level: 'acceptable', message, help, detail: file })
    } else if (getText(item, 'format')?.text === 'raw') reader.readFile(file)
    else {
      const lookUp = (name: string) => scope.lookUp(name) ?? own.get(name) ?? earlier.get(name)
      for (const [name, value] of reader.readVariables(file, lookUp)) earlier.set(name, value)
    }
  }
  for (const [name, value] of earlier) if (!own.has(name)) reader.reportUnset(value)
}
