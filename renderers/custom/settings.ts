/** Resolves the entries of services/custom.yaml for each host, and renders their files. */
import {
  isServiceHost,
  selectServiceHosts,
  serviceDefinition,
  template,
  type BinaryContent,
  type HostAction,
  type Host,
  type Lab,
  type RolloutLayer,
  type PerHost,
  type Probe,
  type SecretPlaceholder,
  type ManagedFile,
} from '../renderer.ts'
import { slapdCertificate } from '../shared/certificates.ts'
import { resolveDirectories } from '../shared/directory-entries.ts'
import { normalizeOwner } from '../shared/model/owner.ts'
import { markAsPlainData } from '../shared/templates/placeholder.ts'
import { dpkgRequirement, itemRecordFolder, layers, type ManagedFolder } from '../shared/model/part.ts'
import { sortedEntries, mapValues, unique } from '../shared/collections.ts'
import { computeContentDigest } from '../shared/content-digest.ts'
import { isExecutable } from '../shared/copied-files.ts'
import {
  canPrintAnySecret,
  destinationPath,
  listItemFiles,
  namesSecret,
  secretNames,
  type CustomFileEntry,
  type ItemFile,
} from './item-files.ts'
import { findCustomFileSource } from './source-lookup.ts'
import type { CustomService } from './schema.ts'

export type CustomFilesSettings = {
  readonly kind: 'node' | 'guest'
  readonly items: Readonly<Record<string, CustomItemSettings>>
}

/** One entry of services/custom.yaml, resolved for one host. */
export type CustomItemSettings = {
  readonly layer: RolloutLayer
  readonly files: readonly RenderedCustomFile[]
  readonly packages: Readonly<Record<string, string>>
  readonly directories: readonly string[]
  /** Absent if there are none. */
  readonly folders?: readonly ManagedFolder[]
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

type RenderedCustomFile = Pick<ManagedFile, 'path' | 'mode' | 'owner'> & {
  readonly text: RenderedText
  /** For a file that is taken with its folder: the path in lab/files/. */
  readonly source?: string
}

/** Has `SecretPlaceholder` as a mapped type, which makes it assignable to `Json`. */
type RenderedText = readonly (string | Readonly<SecretPlaceholder> | BinaryContent)[]

type ItemDefinition = CustomService[string]

export type CustomItem = Omit<ItemDefinition, 'packages'> &
  Required<Pick<ItemDefinition, 'title' | 'layer' | 'files'>> &
  Pick<CustomItemSettings, 'packages'>

/** Maps the layer names of lab/services/custom.yaml to layer numbers. */
export const layersByName = {
  monitoring: layers.applications,
  names: layers.nameServices,
  router: layers.infrastructure,
  vpn: layers.vpn,
  access: layers.access,
  interfaces: layers.interfaces,
} as const

/** Returns the items of each host, with their files rendered. */
export function customFilesSettingsByHost(lab: Lab): PerHost<CustomFilesSettings> {
  const all = sortedEntries(customItems(lab))
  const resolvers = mapValues(customItems(lab), (item, name) => createItemRenderer(lab, name, item))
  const byHost: Record<string, CustomFilesSettings> = {}
  for (const host of Object.values(lab.hosts)) {
    const names = all.filter(([, item]) => isServiceHost(host, item.hosts)).map(([name]) => name)
    const items = Object.fromEntries(names.map((name) => [name, resolvers[name]!(host)]))
    if (names.length > 0) byHost[host.name] = { kind: host.kind, items }
  }
  return byHost
}

/**
 * Returns a function that resolves the item for a host. Hosts with the same source share one file object, unless the
 * source is a template.
 */
function createItemRenderer(lab: Lab, name: string, item: CustomItem): (host: Host) => CustomItemSettings {
  const common = sharedItemSettings(item)
  const records =
    item.files.length === 0 || common.folders !== undefined ? [renderItemRecord(name, item, common.folders)] : []

  const filesByHost = new Map<Host, RenderedCustomFile[]>()
  for (const file of listItemFiles(lab, item)) {
    const staticFiles = new Map<string, RenderedCustomFile>()
    for (const host of file.hosts) {
      const source = findCustomFileSource(lab, host, file.path) ?? ''
      const rendered = staticFiles.get(source) ?? renderItemFile(lab, host, name, file, source)
      if (!source.endsWith('.njk')) staticFiles.set(source, rendered)
      filesByHost.getOrInsert(host, []).push(rendered)
    }
  }
  return (host) => ({ ...common, files: [...(filesByHost.get(host) ?? []), ...records] })
}

function renderItemFile(lab: Lab, host: Host, item: string, file: ItemFile, source: string): RenderedCustomFile {
  const { entry, path, isFromFolder } = file
  const isScript = isFromFolder && isExecutable(lab.binaryFiles?.[source] ?? lab.files[source] ?? '')
  const [publicMode, privateMode] = isScript ? ['0755', '0700'] : ['0644', '0600']
  const defaultMode = secretNamesOfSource(lab, item, entry, source).length > 0 ? privateMode : publicMode
  const { mode = defaultMode, owner = 'root:root' } = typeof entry === 'string' ? {} : entry
  const text = renderCustomFile(lab, host, item, entry)
  return { mode, owner: normalizeOwner(owner), path, text, ...(isFromFolder && { source }) }
}

/** Every inspection of a host reads its stored settings. */
export function omitBinaryContents(settings: CustomFilesSettings): CustomFilesSettings {
  const omitContent = (file: RenderedCustomFile): RenderedCustomFile => {
    const [first] = file.text
    return typeof first === 'object' && 'base64' in first ? { ...file, text: [computeContentDigest(first)] } : file
  }
  const items = mapValues(settings.items, (item) => ({ ...item, files: item.files.map(omitContent) }))
  return { ...settings, items }
}

/**
 * A step needs a file that changes. With this one, a changed folder causes a step, and an item without files has actions,
 * probes and a removal like any other.
 */
function renderItemRecord(name: string, item: CustomItem, folders: readonly ManagedFolder[] = []): RenderedCustomFile {
  const { packages = {}, onChange = [] } = item.files.length === 0 ? item : {}
  const lines = [
    `# Managed by quorate: "${name}" in services/custom.yaml.`,
    ...sortedEntries(packages).map(([each]) => `package ${each}`),
    ...folders.map(({ path, owner = '-', mode = '-' }) => `folder ${path} ${owner} ${mode}`),
    ...onChange.map((action) =>
      'run' in action ? `run ${JSON.stringify(action.run)}` : `${action.do} ${action.unit}`,
    ),
  ]
  return { mode: '0644', owner: 'root:root', path: `${itemRecordFolder}${name}`, text: [`${lines.join('\n')}\n`] }
}

/** Returns the settings of an item that are the same on all its hosts. */
function sharedItemSettings(definition: CustomItem): Omit<CustomItemSettings, 'files'> {
  const { directories, folders } = resolveDirectories(definition.directories)
  return {
    layer: layersByName[definition.layer],
    packages: definition.packages,
    directories,
    ...(folders.length > 0 && { folders }),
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

/**
 * Renders a file for one host, or throws a TemplateError. The result is empty if the source is missing, which
 * `validateCustomService` reports earlier.
 */
export function renderCustomFile(lab: Lab, host: Host, item: string, entry: CustomFileEntry): RenderedText {
  const source = findCustomFileSource(lab, host, destinationPath(entry))
  if (source === null) return []
  const binary = lab.binaryFiles?.[source]
  if (binary !== undefined) return [binary]
  const text = lab.files[source] ?? ''
  if (!source.endsWith('.njk')) return text === '' ? [] : [text]
  const names = secretNamesOfSource(lab, item, entry, source)
  const secrets: Record<string, SecretPlaceholder> = {}
  for (const name of names) secrets[name] = { secret: `custom.${item}.${name}`, kind: 'text', half: 'whole' }
  // A template must print every secret that it gets.
  const hasCertificate = Object.hasOwn(lab.services, 'slapd') && /\{\{-?\s*certificates\b/.test(text)
  const values = {
    ...markAsPlainData({ lab: labForTemplates(lab), host }),
    ...(names.length > 0 && { secrets }),
    ...(hasCertificate && { certificates: { slapd: slapdCertificate('public') } }),
  }
  return template({ name: `files/${source}`, text }, values) as RenderedText
}

type TemplateLab = Omit<Lab, 'files' | 'binaryFiles' | 'asFound' | 'appFiles'>

const templateLabCache = new WeakMap<Lab, TemplateLab>()

/**
 * Returns the lab as templates see it, without the sources of other files. Cached per lab, so that it is searched for
 * placeholders only once.
 */
function labForTemplates(lab: Lab): TemplateLab {
  const cached = templateLabCache.get(lab)
  if (cached !== undefined) return cached
  const { files: _files, binaryFiles: _binary, asFound: _asFound, appFiles: _apps, ...rest } = lab
  templateLabCache.set(lab, rest)
  return rest
}

/** Returns the items with their defaults. */
export function customItems(lab: Lab): Readonly<Record<string, CustomItem>> {
  return mapValues(serviceDefinition<CustomService>(lab, 'custom') ?? {}, (item, name): CustomItem => {
    return { title: name, layer: 'access', files: [], ...item, packages: resolvePackages(item.packages) }
  })
}

function resolvePackages(packages: ItemDefinition['packages'] = {}): CustomItem['packages'] {
  if (!Array.isArray(packages)) return packages as CustomItem['packages']
  return Object.fromEntries(packages.map((name: string) => [name, dpkgRequirement(name)]))
}

/** An entry may have a source for each host. A source need not print the secrets that another one of them prints. */
export function secretNamesOfSource(lab: Lab, item: string, entry: CustomFileEntry, source: string): readonly string[] {
  const names = secretNames(entry)
  const mentions = (file: string, name: string) => namesSecret(lab.files[file] ?? '', name)
  if (names.every((name) => mentions(source, name)) || canPrintAnySecret(lab.files[source] ?? '')) return names

  const hosts = selectServiceHosts(lab, customItems(lab)[item]!.hosts)
  const sources = unique(hosts.map((host) => findCustomFileSource(lab, host, destinationPath(entry)) ?? ''))
  return names.filter((name) => mentions(source, name) || !sources.some((other) => mentions(other, name)))
}
