/** Removes from a rendering what rehearsal hosts and simulated hosts do not have. Pure. */
import type { Json, Renderer, GuestCreationPlan, Group, FileContent } from '../../../renderers/renderer.ts'
import type { LabRendering, HostConfigBundle, FileManifest } from '../bundle/rendering.ts'
import { isProbedGuestGroup } from '../rollout/groups.ts'
import { replaceDhcpWithStaticAddresses } from '../../../renderers/shared/formats/interfaces.ts'
import { canonicalJson, sha256 } from '../bundle/canonical.ts'
import { createContentStore } from '../bundle/content-store.ts'
import { isCloudVm, mapHostBundles } from '../simulator/bundles.ts'
import { mapValues, filterValues } from '../../../renderers/shared/collections.ts'

type StorageSection = { readonly type: string; readonly id: string; readonly properties: readonly string[] }

/** The settings of the proxmox service that concern Ceph. */
type StorageSettings = {
  readonly storage: readonly StorageSection[]
  readonly cephKeys?: Json
  readonly promises?: Readonly<Record<string, Json>>
}

/** Whether the lab has services/ceph.yaml, or a storage in any Ceph cluster. */
export function usesCeph({ hosts }: LabRendering): boolean {
  return Object.values(hosts).some(
    ({ services }) =>
      services.ceph !== undefined ||
      (services.proxmox?.settings as Partial<StorageSettings> | undefined)?.storage?.some(isCephStorage) === true,
  )
}

/**
 * Removes the service, and turns rbd and cephfs storages into shared directories. Ceph's groups stay, so that the steps
 * keep the order of the real rollout. Their members have no probes, and count as up.
 */
export function omitCeph(rendering: LabRendering, renderers: readonly Renderer[]): LabRendering {
  if (!usesCeph(rendering)) return rendering
  const rest = mapHostBundles(rendering, (bundle) => {
    const { ceph: _ceph, ...services } = bundle.services
    return { ...bundle, services }
  })
  const proxmox = renderers.find(({ service }) => service === 'proxmox')
  if (proxmox === undefined) return rest
  return renderServiceAgain(rest, proxmox, (settings) => withoutCeph(settings as StorageSettings))
}

function withoutCeph({ cephKeys: _keys, promises, ...settings }: StorageSettings): StorageSettings {
  const storage = settings.storage.map((section) => (isCephStorage(section) ? asSharedDirectory(section) : section))
  if (promises === undefined) return { ...settings, storage }
  const { ceph: _ceph, ...monitored } = promises
  return { ...settings, storage, promises: monitored }
}

function isCephStorage({ type }: StorageSection): boolean {
  return type === 'rbd' || type === 'cephfs'
}

function asSharedDirectory({ id, properties }: StorageSection): StorageSection {
  const kept = properties.filter((line) => /^(content|nodes) /.test(line))
  return { type: 'dir', id, properties: [`path /mnt/pve/${id}`, ...kept, 'shared 1'] }
}

/**
 * Removes the checks that need the real guests' systems or the real nodes' devices and folders. The groups and their
 * minimums stay, and their members count as up.
 */
export function omitGuestProbesAndDeviceChecks({ passthrough: _devices, ...rendering }: LabRendering): LabRendering {
  const withoutProbes = (group: Group): Group => {
    if (!isProbedGuestGroup(group)) return group
    return { ...group, soakSeconds: 0, members: group.members.map(({ endpoint: _endpoint, ...member }) => member) }
  }
  const adapted = mapHostBundles(rendering, (bundle) => ({ ...bundle, groups: bundle.groups.map(withoutProbes) }))
  const guests = rendering.guests && mapValues(rendering.guests, ({ nodePaths: _paths, ...guest }) => guest)
  return { ...adapted, ...(guests && { guests }), isRehearsal: true }
}

/** The demo and rehearsals download nothing, and have no templates and no guests that were installed by hand. */
export function substituteGuestSources(rendering: LabRendering): LabRendering {
  if (rendering.guests === undefined) return rendering
  return { ...rendering, guests: mapValues(rendering.guests, (guest) => useDebianTemplate(useSubstitute(guest))) }
}

function useSubstitute({ substitute, ...guest }: GuestCreationPlan): GuestCreationPlan {
  if (substitute === undefined) return guest
  const { download: _download, clone: _clone, existing: _existing, installer: _iso, vendorData: _data, ...rest } = guest
  return { ...rest, ...substitute }
}

/** The simulated pveam offers few templates, and the simulated storages are empty. */
function useDebianTemplate(guest: GuestCreationPlan): GuestCreationPlan {
  if (guest.template === null || /^debian-1[23]-standard$/.test(guest.template.name)) return guest
  return { ...guest, template: { name: 'debian-13-standard', storage: 'local' } }
}

/** These configure daemons that Debian has only in its cloud images. */
const ubuntuOnlyParts = new Set(['resolver.resolved'])

/**
 * Omits the parts that need Ubuntu, and the groups that need a service of a guest with `os: other` to respond, because
 * all rehearsal hosts run Debian.
 */
export function omitWhatNeedsOtherSystems(rendering: LabRendering): LabRendering {
  if (Object.values(rendering.hosts).every(({ os }) => os === undefined)) return rendering
  const canRehearse = ({ id, members }: Group) =>
    id.startsWith('guest@') || members.every(({ host }) => rendering.hosts[host]?.os !== 'other')
  return mapHostBundles(rendering, (bundle) => {
    const lacksDaemons = bundle.os === 'ubuntu' && !isCloudVm(rendering, bundle.host)
    const parts = bundle.parts.filter(({ id }) => !lacksDaemons || !ubuntuOnlyParts.has(id))
    return { ...bundle, parts, groups: bundle.groups.filter(canRehearse) }
  })
}

/** Keeps the deployment from warning that the rehearsal hosts of Ubuntu guests run Debian. */
export function declareUbuntuGuestsAsDebian(rendering: LabRendering): LabRendering {
  return mapHostBundles(rendering, (bundle) => {
    const { os, ...asDebian } = bundle
    return os === 'ubuntu' ? asDebian : bundle
  })
}

/** Renders the cluster service again without its quorum device, which a rehearsal must never contact. */
export function omitQuorumDevice(rendering: LabRendering, renderers: readonly Renderer[]): LabRendering {
  const { quorumDevice: _, ...rest } = rendering
  let result: LabRendering = rest
  for (const renderer of renderers)
    result = renderServiceAgain(result, renderer, (settings) => renderer.withoutQuorumDevice?.(settings) ?? null)
  return result
}

/** Returns the sorted names of the services whose parts all need a program from outside Debian, which no image has. */
export function manuallyInstalledServices(renderings: readonly LabRendering[]): readonly string[] {
  const parts = renderings.flatMap(({ hosts }) => Object.values(hosts).flatMap((bundle) => bundle.parts))
  const services = new Set(parts.map(({ service }) => service))
  for (const { service, needs } of parts)
    if (needs.byHand === undefined && needs.hasVendorProgram !== true) services.delete(service)
  return [...services].toSorted()
}

/** Returns the rendering as if the lab did not have these services. */
export function omitRenderedServices(rendering: LabRendering, names: readonly string[]): LabRendering {
  return mapHostBundles(rendering, (bundle) => ({
    ...bundle,
    services: filterValues(bundle.services, (_, service) => !names.includes(service)),
    parts: bundle.parts.filter(({ service }) => !names.includes(service)),
    // A group's ID is its service's name, optionally followed by a dot and a suffix.
    groups: bundle.groups.filter(({ id }) => !names.includes(id.split('.')[0] ?? id)),
  }))
}

/** Returns the sorted names of the hosts that use a bond. */
export function hostsWithNetworkBonds({ hosts, contents }: LabRendering): readonly string[] {
  const isBonded = ({ path, content }: FileManifest) =>
    isInterfacesFile(path) && mapLiteralText(contents[content], withoutBonds) !== null
  const found = Object.values(hosts).filter(({ parts }) => parts.some(({ files }) => files.some(isBonded)))
  return found.map(({ host }) => host).toSorted()
}

/**
 * Replaces each bond with a plain port of the same name, because rehearsal machines have no real NICs to bond and few
 * container hosts have the bonding driver. Addresses from an external DHCP server become static.
 */
export function simplifyInterfaces(rendering: LabRendering): LabRendering {
  const contents = { ...rendering.contents }
  const simplify = (text: string) => replaceDhcpWithStaticAddresses(withoutBonds(text))
  const simplifyFile = (file: FileManifest): FileManifest => {
    const text = isInterfacesFile(file.path) ? mapLiteralText(contents[file.content], simplify) : null
    if (text === null) return file
    const content = sha256(canonicalJson(text))
    contents[content] = text
    return { ...file, content, renderHash: sha256(canonicalJson([file.renderHash, content])) }
  }
  const hosts = mapValues(rendering.hosts, (bundle) => ({
    ...bundle,
    parts: bundle.parts.map((part) => ({ ...part, files: part.files.map(simplifyFile) })),
  }))
  return { ...rendering, hosts, contents }
}

function isInterfacesFile(path: string): boolean {
  return path === '/etc/network/interfaces' || path.startsWith('/etc/network/interfaces.d/')
}

/** Removes the bond options of ifupdown2 (ifupdown-addons-interfaces(5)). */
function withoutBonds(text: string): string {
  return text.replaceAll(/^[ \t]+bond-.*\n/gm, '')
}

/** Returns null if nothing changes. */
function mapLiteralText(text: FileContent = [], transform: (piece: string) => string): FileContent | null {
  const mapped = text.map((piece) => (typeof piece === 'string' ? transform(piece) : piece))
  return mapped.every((piece, index) => piece === text[index]) ? null : mapped
}

/** `change` returns a host's new settings, or null to keep them. Settings of another renderer version are kept. */
function renderServiceAgain(
  rendering: LabRendering,
  renderer: Renderer,
  change: (settings: Json) => Json | null,
): LabRendering {
  const { service, version } = renderer
  const settings: Record<string, Json> = {}
  for (const { host, services } of Object.values(rendering.hosts)) {
    const old = services[service]
    const next = old?.version === version ? change(old.settings) : null
    if (next !== null) settings[host] = next
  }
  if (Object.keys(settings).length === 0) return rendering
  const store = createContentStore({})
  const groups = renderer.groups(settings)
  const hosts = mapValues(rendering.hosts, (bundle): HostConfigBundle => {
    const own = settings[bundle.host]
    if (own === undefined) return bundle
    const parts = renderer.parts(bundle.host, own).map((part) => store.add({ ...part, service }))
    return {
      ...bundle,
      services: { ...bundle.services, [service]: { version, settings: own } },
      parts: bundle.parts.flatMap((old) => (old.service === service ? parts.filter(({ id }) => id === old.id) : old)),
      groups: bundle.groups.map((old) => groups.find(({ id }) => id === old.id) ?? old),
    }
  })
  return { ...rendering, hosts, contents: { ...rendering.contents, ...store.all().contents } }
}
