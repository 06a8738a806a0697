import {
  isServiceHost,
  serviceDefinition,
  template,
  type HostAction,
  type Host,
  type Lab,
  type RolloutLayer,
  type PerHost,
  type Probe,
  type SecretPlaceholder,
} from '../renderer.ts'
import { findCustomFileSource } from './source-lookup.ts'
import type { CustomService } from './schema.ts'
import { normalizePath } from '../shared/formats/normalize-path.ts'
import { markAsPlainData } from '../shared/templates/placeholder.ts'

export type CustomFilesSettings = {
  readonly kind: 'node' | 'guest'
  readonly items: Readonly<Record<string, ResolvedCustomFileSet>>
}

/** One entry of services/custom.yaml, resolved for one host. */
export type ResolvedCustomFileSet = {
  readonly layer: RolloutLayer
  readonly files: readonly RenderedCustomFile[]
  readonly packages: Readonly<Record<string, string>>
  readonly directories: readonly string[]
  readonly check: readonly ItemProbe[]
  readonly probe: readonly ItemProbe[]
  readonly onChange: readonly HostAction[]
  readonly onRemove: readonly HostAction[]
  /** IDs without the "@host" suffix, such as "net:services" or "keepalived.services". */
  readonly interrupts: readonly string[]
  readonly needs: readonly string[]
  readonly maxSeconds: number
  /** Absent if `maxSeconds` is the default. */
  readonly hasMaxSeconds?: true
  /** How many of the entry's hosts must stay up. Null if they form no availability group. */
  readonly minimum: number | null
  readonly soak: number
}

/** `Probe` as a mapped type, which makes it assignable to `Json`. */
type ItemProbe = { readonly [K in keyof Probe]: Probe[K] }

export type RenderedCustomFile = {
  readonly path: string
  readonly mode: string
  readonly owner: string
  /** The rendered content. */
  readonly text: readonly (string | JsonSecretPlaceholder)[]
}

/** `SecretPlaceholder` as a mapped type, which makes it assignable to `Json`. */
type JsonSecretPlaceholder = { readonly [K in keyof SecretPlaceholder]: SecretPlaceholder[K] }

export type CustomFileSetDefinition = CustomService[string]

/** Maps the layer names of lab/services/custom.yaml to layer numbers. */
export const rolloutLayerNumbersByName = {
  monitoring: 1,
  names: 2,
  router: 3,
  vpn: 4,
  access: 5,
  interfaces: 7,
} as const

/** Returns the items of each host, with their files rendered. */
export function customFilesSettingsByHost(lab: Lab): PerHost<CustomFilesSettings> {
  const service = serviceDefinition<CustomService>(lab, 'custom') ?? {}
  const all = Object.entries(service)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, definition]) => ({ name, asked: definition, on: createItemRenderer(lab, name, definition) }))
  const hosts = Object.values(lab.hosts).map((host) => {
    const hostItems = all.filter(({ asked }) => isServiceHost(host, asked.hosts))
    const items = hostItems.map(({ name, on }) => [name, on(host)] as const)
    return [host.name, { kind: host.kind, items: Object.fromEntries(items) }] as const
  })
  return Object.fromEntries(hosts.filter(([, { items }]) => Object.keys(items).length > 0))
}

/** Returns the destination path of an entry in an item's `files`. */
export function customFileDestinationPath(entry: CustomFileSetDefinition['files'][number]): string {
  return typeof entry === 'string' ? entry : entry.path
}

/** Returns the secrets that a file's template may print, keyed by the name that the template uses. */
export function customFileSecrets(
  item: string,
  entry: CustomFileSetDefinition['files'][number],
): Readonly<Record<string, JsonSecretPlaceholder>> {
  const names = typeof entry === 'string' ? [] : (entry.secrets ?? [])
  const placeholders = names.map(
    (name) => [name, { secret: `custom.${item}.${name}`, kind: 'text', half: 'whole' }] as const,
  )
  return Object.fromEntries(placeholders)
}

/**
 * Renders a file for one host, or throws a TemplateError. The result is empty if the source is missing, which
 * `validateCustomService` reports earlier.
 */
export function renderCustomFile(
  lab: Lab,
  host: Host,
  item: string,
  entry: CustomFileSetDefinition['files'][number],
): readonly (string | JsonSecretPlaceholder)[] {
  const path = customFileDestinationPath(entry)
  const source = findCustomFileSource(lab, host, path)
  if (source === null) return []
  const text = lab.files[source] ?? ''
  if (!source.endsWith('.njk')) return text === '' ? [] : [text]
  const secrets = customFileSecrets(item, entry)
  const values = {
    ...markAsPlainData({ lab: labForTemplates(lab), host }),
    ...(Object.keys(secrets).length === 0 ? {} : { secrets }),
  }
  return template({ name: `files/${source}`, text }, values) as readonly (string | JsonSecretPlaceholder)[]
}

/**
 * Returns a function that resolves the item for a host. Hosts with the same source share one file object, unless the
 * source is a template.
 */
function createItemRenderer(
  lab: Lab,
  name: string,
  definition: CustomFileSetDefinition,
): (host: Host) => ResolvedCustomFileSet {
  const common = sharedItemSettings(definition)
  const staticFiles = new Map<string, RenderedCustomFile>()
  const hostFile = (host: Host, file: CustomFileSetDefinition['files'][number]): RenderedCustomFile => {
    const source = findCustomFileSource(lab, host, customFileDestinationPath(file)) ?? ''
    const rendered = staticFiles.get(source) ?? buildItemFile(lab, host, name, file)
    if (source !== '' && !source.endsWith('.njk')) staticFiles.set(source, rendered)
    return rendered
  }
  return (host) => ({ ...common, files: definition.files.map((file) => hostFile(host, file)) })
}

function buildItemFile(
  lab: Lab,
  host: Host,
  item: string,
  entry: CustomFileSetDefinition['files'][number],
): RenderedCustomFile {
  const { mode, owner } = typeof entry === 'string' ? {} : entry
  return {
    mode: mode ?? (customFileHasSecrets(entry) ? '0600' : '0644'),
    owner: owner ?? 'root:root',
    path: customFileDestinationPath(entry),
    text: renderCustomFile(lab, host, item, entry),
  }
}

/** Returns the settings of an item that are the same on all its hosts. */
function sharedItemSettings(definition: CustomFileSetDefinition): Omit<ResolvedCustomFileSet, 'files'> {
  return {
    layer: rolloutLayerNumbersByName[definition.layer],
    packages: definition.packages ?? {},
    directories: definition.directories?.map(normalizePath) ?? [],
    check: (definition.check ?? []).map((probe) => ({ exit: [0], withinSeconds: 0, ...probe })),
    probe: (definition.probe ?? []).map((probe) => ({ exit: [0], withinSeconds: 10, ...probe })),
    onChange: definition.onChange ?? [],
    onRemove: definition.onRemove ?? [],
    interrupts: definition.interrupts ?? [],
    needs: definition.needs ?? [],
    maxSeconds: definition.maxSeconds ?? 5,
    ...(definition.maxSeconds === undefined ? {} : { hasMaxSeconds: true }),
    minimum: definition.minimum ?? null,
    soak: definition.soak ?? 5,
  }
}

/** Whether the file contains secrets, and so should be readable only by its owner. */
export function customFileHasSecrets(file: CustomFileSetDefinition['files'][number]): boolean {
  return typeof file !== 'string' && (file.secrets ?? []).length > 0
}

const templateLabCache = new WeakMap<Lab, Omit<Lab, 'files' | 'asFound'>>()

/**
 * Returns the lab as templates see it, without the sources of other files. Cached per lab, so that it is searched for
 * placeholders only once.
 */
function labForTemplates(lab: Lab): Omit<Lab, 'files' | 'asFound'> {
  const cached = templateLabCache.get(lab)
  if (cached !== undefined) return cached
  const { files: _, asFound: __, ...rest } = lab
  templateLabCache.set(lab, rest)
  return rest
}
