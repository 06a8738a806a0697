/** Removes from an imported lab whatever fails validation. Each such item is reported, and stays on its hosts. */
import {
  labFile,
  networksFile,
  type Finding,
  type Json,
  type Lab,
  type Host,
  type Network,
  type Guest,
} from '../../../renderers/renderer.ts'
import { findCreateKeyKind } from '../../../renderers/shared/guests/keys.ts'
import {
  resolveGuestCreateOptions,
  serializeGuestCreateOptions,
  type RawGuestCreateSection,
} from '../definition/resolve/resolve-creation.ts'
import { asMap, filterValues } from '../../../renderers/shared/collections.ts'

interface PrunedLab {
  readonly lab: Lab
  /** A description of what was removed. */
  readonly description: string
  /** Set if it was removed from a service. */
  readonly service?: string
}

type Validator = (lab: Lab) => readonly Finding[]
type RemovalListener = (pruned: PrunedLab, cause: Finding) => void

export function pruneUntilValid(found: Lab, validate: Validator, onRemoved: RemovalListener): Lab {
  let lab = found
  for (let errors = validate(lab); errors.length > 0; errors = validate(lab)) {
    const error = errors.toSorted((a, b) => pruneOrder(a) - pruneOrder(b))[0]!
    const pruned = pruneService(lab, error, validate) ?? pruneItem(lab, error)
    if (pruned === null) break
    onRemoved(pruned, error)
    lab = pruned.lab
  }
  return lab
}

/** Service settings go first, because nothing depends on them, whereas everything refers to hosts and networks. */
function pruneOrder({ at: { file } }: Finding): number {
  const kinds = ['services/', 'guests/', networksFile, labFile]
  const index = kinds.findIndex((kind) => file.startsWith(kind))
  return index < 0 ? kinds.length : index
}

function pruneService(lab: Lab, error: Finding, validate: Validator): PrunedLab | null {
  const { file, path } = error.at
  const [, own] = /^services\/(.+)\.yaml$/.exec(file) ?? []
  if (own !== undefined && Object.hasOwn(lab.services, own)) return removeServiceEntry(lab, own, path)
  if (file.startsWith('guests/') && path[0] === 'create') return null
  // An error in a host or network may be caused by a service that needs something from it, so try the lab without
  // each named entry of a service, and then without that service.
  const errorKey = JSON.stringify(error)
  for (const [service, value] of Object.entries(lab.services)) {
    const sections = Object.entries(value ?? {})
    const entries = sections.flatMap(([key, section]) => Object.keys(asMap(section)).map((name) => [key, name]))
    for (const entry of [...entries, []]) {
      const pruned = removeServiceEntry(lab, service, entry)
      if (!validate(pruned.lab).some((other) => JSON.stringify(other) === errorKey)) return pruned
    }
  }
  return null
}

function removeServiceEntry(lab: Lab, service: string, path: readonly (string | number)[]): PrunedLab {
  const { [service]: value = null, ...others } = lab.services
  const remaining = removeJsonPath(value, path)
  if (remaining === undefined) return { lab: { ...lab, services: others }, service, description: service }
  // If the error is about a missing key, remove its parent instead.
  if (JSON.stringify(remaining) === JSON.stringify(value)) return removeServiceEntry(lab, service, path.slice(0, -1))
  const description = `${path.filter((step) => typeof step === 'string').join('.')} of ${service}`
  return { lab: { ...lab, services: { ...others, [service]: remaining } }, service, description }
}

/** Removes the host, network or value that the error refers to. Returns null if the lab cannot do without it. */
function pruneItem(lab: Lab, { at: { file, path } }: Finding): PrunedLab | null {
  const [first, second, third] = path.map(String)
  const [, kind, name = ''] = /^(node|guest)s\/(.+)\.yaml$/.exec(file) ?? []
  const host = lab.hosts[name]
  if (kind === 'guest') return host === undefined ? null : pruneGuest(lab, host, path.map(String))
  if (host !== undefined) return pruneAttachment(lab, host, second, third)
  if (file === networksFile && first !== undefined) return pruneNetworkSetting(lab, lab.networks[first], second, third)
  if (file !== labFile) return null
  if (first === 'domain' && lab.domain !== null) return { lab: { ...lab, domain: null }, description: 'the domain' }
  if (first === 'name' && lab.name !== 'lab') return { lab: { ...lab, name: 'lab' }, description: "the lab's name" }
  return null
}

/** Removes as little as possible: one setting, then `create` or one NIC, and only then the guest. */
function pruneGuest(lab: Lab, host: Host, [first, ...rest]: readonly string[]): PrunedLab {
  const { name } = host
  if (first === 'create' && host.guest?.create !== undefined) {
    const setting = listCreateSettings(host).find((path) => path.every((step, index) => step === rest[index]))
    if (setting === undefined) return { lab: removeCreate(lab, name), description: `the "create" section of "${name}"` }
    const description = `create.${setting.join('.')} of "${name}"`
    return { lab: withHost(lab, removeCreateSetting(host, setting)), description }
  }
  const withoutAddress = first === 'addresses' ? pruneAttachment(lab, host, rest[0], rest[1]) : null
  if (withoutAddress !== null) return withoutAddress
  const { memoryMiB, ...withoutMemory } = host
  if (first === 'memory' && memoryMiB !== undefined)
    return { lab: withHost(lab, withoutMemory), description: `the memory of "${name}"` }
  if (host.guest?.create !== undefined) return pruneGuest(lab, host, ['create'])
  const { [name]: _, ...hosts } = lab.hosts
  return { lab: removeUnusedNetworks({ ...lab, hosts }), description: `the guest "${name}"` }
}

function pruneAttachment(lab: Lab, host: Host, network = '', key = ''): PrunedLab | null {
  const attachment = host.addresses[network]
  if (attachment === undefined) return null
  const update = (addresses: Host['addresses'], description: string): PrunedLab => {
    return { lab: removeUnusedNetworks(withHost(lab, withAddresses(host, addresses))), description }
  }
  const { [network]: _, ...others } = host.addresses
  if (key === 'gateway' && attachment.gateways.length > 0)
    return update({ ...others, [network]: { ...attachment, gateways: [] } }, `the gateway of ${host.name}`)
  if ((key === 'mac' || key === 'options') && attachment[key] !== undefined) {
    const { [key]: __, ...rest } = attachment
    return update({ ...others, [network]: rest }, `addresses.${network}.${key} of "${host.name}"`)
  }
  const isNeeded = host.kind === 'node' && (network === lab.management.network || Object.keys(others).length === 0)
  return isNeeded ? null : update(others, `the address of ${host.name} in "${network}"`)
}

function pruneNetworkSetting(lab: Lab, network: Network | undefined, key = '', name = ''): PrunedLab | null {
  if (network === undefined) return null
  const update = (change: Partial<Network>, description: string): PrunedLab => {
    return { lab: { ...lab, networks: { ...lab.networks, [network.name]: { ...network, ...change } } }, description }
  }
  if (key === 'router' && network.router.length > 0) return update({ router: [] }, `the router of "${network.name}"`)
  if (key === 'gateway' && network.gateway?.length) return update({ gateway: [] }, `the gateway of "${network.name}"`)
  const { [name]: removed, ...others } = network.virtual ?? {}
  if (key === 'virtual' && removed !== undefined) return update({ virtual: others }, `the virtual IP "${name}"`)
  if (key === 'mtu' && network.mtu !== null) return update({ mtu: null }, `the MTU of "${network.name}"`)
  if (network.name === lab.management.network) return null
  return { lab: removeNetwork(lab, network.name), description: `the network "${network.name}"` }
}

/** Also removes the nodes that are attached only to this network. */
function removeNetwork(lab: Lab, name: string): Lab {
  const { [name]: _, ...networks } = lab.networks
  const hosts: Record<string, Host> = {}
  for (const host of Object.values(lab.hosts)) {
    const { [name]: __, ...addresses } = host.addresses
    if (host.kind === 'guest' || Object.keys(addresses).length > 0) hosts[host.name] = withAddresses(host, addresses)
  }
  return { ...lab, networks, hosts }
}

export function removeUnusedNetworks(lab: Lab): Lab {
  const used = new Set(Object.values(lab.hosts).flatMap(({ addresses }) => Object.keys(addresses)))
  return { ...lab, networks: filterValues(lab.networks, (_, name) => used.has(name)) }
}

function withHost(lab: Lab, host: Host): Lab {
  return { ...lab, hosts: { ...lab.hosts, [host.name]: host } }
}

/** quorate can neither create a guest without an address, nor log in to it. */
export function withAddresses(host: Host, addresses: Host['addresses']): Host {
  if (host.guest === null || Object.keys(addresses).length > 0) return { ...host, addresses }
  const { create } = host.guest
  const guest: Guest = { ...host.guest, os: 'other', ...(create && { create: { ...create, existing: true } }) }
  return { ...host, addresses, guest }
}

/** Removing `create` loses nothing, because the guest already exists. */
export function removeCreate(lab: Lab, name: string): Lab {
  const host = lab.hosts[name]
  if (host?.guest?.create === undefined) return lab
  const { create: _, ...guest } = host.guest
  const { memoryMiB: __, ...rest } = host
  return withHost(lab, { ...rest, guest })
}

/** A key below `create`, and for a list or map one of its entries. */
export type CreateSettingPath = readonly (string | number)[]

/** Omits "existing", which is not a setting of the guest. */
export function listCreateSettings({ guest }: Host): readonly CreateSettingPath[] {
  const { existing: _, ...section } = serializeGuestCreateOptions(guest?.create ?? {}) as Record<string, Json>
  return Object.entries(section).flatMap(([key, value]) =>
    typeof value === 'object' && findCreateKeyKind(key)?.type !== 'words'
      ? Object.keys(value ?? {}).map((entry) => [key, entry])
      : [[key]],
  )
}

export function removeCreateSetting(host: Host, path: CreateSettingPath): Host {
  if (host.guest?.create === undefined) return host
  const section = removeJsonPath(serializeGuestCreateOptions(host.guest.create), path) ?? {}
  return { ...host, guest: { ...host.guest, create: resolveGuestCreateOptions(section as RawGuestCreateSection) } }
}

/** Also removes the lists and maps that this leaves empty. Returns undefined if nothing remains. */
function removeJsonPath(value: Json, [step, ...rest]: readonly (string | number)[]): Json | undefined {
  if (step === undefined || value === null || typeof value !== 'object') return undefined
  const entries: [string, Json][] = []
  for (const [key, item] of Object.entries(value)) {
    const remaining = key === String(step) ? removeJsonPath(item, rest) : item
    if (remaining !== undefined) entries.push([key, remaining])
  }
  if (entries.length === 0) return undefined
  return Array.isArray(value) ? entries.map(([, item]) => item) : Object.fromEntries(entries)
}
