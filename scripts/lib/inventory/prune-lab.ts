/** Removes from an imported lab whatever fails validation. Each such item is reported, and stays on its hosts. */
import {
  labFile,
  networksFile,
  type Attachment,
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
import { removeJsonPath } from '../../../renderers/shared/remove-json-path.ts'

interface PrunedLab {
  readonly lab: Lab
  /** A description of what was removed. */
  readonly description: string
  /** Set if it was removed from a service. */
  readonly service?: string
}

type KeyPath = Finding['at']['path']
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
  if (own !== undefined && Object.hasOwn(lab.services, own)) return removeServiceValue(lab, own, path, validate)
  if (file.startsWith('guests/') && path[0] === 'create') return null
  // An error in a host or network may be caused by a service that needs something from it, so try the lab without
  // each named entry of a service, and then without that service.
  const errorKey = JSON.stringify(error)
  for (const [service, value] of Object.entries(lab.services)) {
    const sections = Object.entries(value ?? {})
    const entries = sections.flatMap(([key, section]) => Object.keys(asMap(section)).map((name) => [key, name]))
    for (const entry of [...entries, []]) {
      const pruned = removeServiceEntry(lab, service, entry)
      // A new error in the service's file would hide this one, because a lab is validated in stages.
      const isOpen = (other: Finding) =>
        JSON.stringify(other) === errorKey || other.at.file === `services/${service}.yaml`
      if (!validate(pruned.lab).some(isOpen)) return pruned
    }
  }
  return null
}

/** A map that loses its last value stays if the lab accepts it empty, such as a server without its DHCP range. */
function removeServiceValue(lab: Lab, service: string, path: KeyPath, validate: Validator): PrunedLab {
  const kept = removeServiceEntry(lab, service, path, true)
  const pruned = removeServiceEntry(lab, service, path)
  // The top-level keys of a service name nothing.
  const isNamed = path.filter((step) => !isIndex(step)).length > 2
  if (!isNamed || JSON.stringify(kept.lab.services) === JSON.stringify(pruned.lab.services)) return pruned
  const isAboutParent = ({ at }: Finding) =>
    at.file === `services/${service}.yaml` &&
    at.path.length < path.length &&
    at.path.every((step, index) => step === path[index])
  return validate(kept.lab).some(isAboutParent) ? pruned : kept
}

function removeServiceEntry(lab: Lab, service: string, path: KeyPath, keepsMaps = false): PrunedLab {
  const { [service]: value = null, ...others } = lab.services
  const remaining = removeJsonPath(value, path, keepsMaps)
  if (remaining === undefined) return { lab: { ...lab, services: others }, service, description: service }
  // If the error is about a missing key, remove its parent instead.
  if (JSON.stringify(remaining) === JSON.stringify(value))
    return removeServiceEntry(lab, service, path.slice(0, -1), keepsMaps)
  const keys = path.filter((step) => !isIndex(step)).join('.')
  const description = `${isIndex(path.at(-1)) ? 'an item of ' : ''}${keys} of ${service}`
  return { lab: { ...lab, services: { ...others, [service]: remaining } }, service, description }
}

function isIndex(step: string | number | undefined): boolean {
  return /^\d+$/.test(String(step))
}

/** Removes the host, network or value that the error refers to. Returns null if the lab cannot do without it. */
function pruneItem(lab: Lab, { at: { file, path } }: Finding): PrunedLab | null {
  const [first, ...rest] = path.map(String)
  const [, kind, name = ''] = /^(node|guest)s\/(.+)\.yaml$/.exec(file) ?? []
  const host = lab.hosts[name]
  if (kind === 'guest') return host === undefined ? null : pruneGuest(lab, host, path.map(String))
  if (host !== undefined) return first === 'addresses' ? pruneAttachment(lab, host, rest) : null
  if (file === networksFile && first !== undefined) return pruneNetworkSetting(lab, lab.networks[first], rest)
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
  const withoutAddress = first === 'addresses' ? pruneAttachment(lab, host, rest) : null
  if (withoutAddress !== null) return withoutAddress
  const { memoryMiB, ...withoutMemory } = host
  if (first === 'memory' && memoryMiB !== undefined)
    return { lab: withHost(lab, withoutMemory), description: `the memory of "${name}"` }
  if (host.guest?.create !== undefined) return pruneGuest(lab, host, ['create'])
  const { [name]: _, ...hosts } = lab.hosts
  return { lab: removeUnusedNetworks({ ...lab, hosts }), description: `the guest "${name}"` }
}

/** `path` starts with the network. An attachment that is written as a list has its addresses' numbers next. */
function pruneAttachment(lab: Lab, host: Host, [network = '', key = '', item]: readonly string[]): PrunedLab | null {
  const attachment = host.addresses[network]
  if (attachment === undefined) return null
  const update = (addresses: Host['addresses'], description: string): PrunedLab => {
    return { lab: removeUnusedNetworks(withHost(lab, withAddresses(host, addresses))), description }
  }
  const replace = (next: Attachment, description: string) => update({ ...host.addresses, [network]: next }, description)

  const gateway = key === 'gateway' ? attachment.gateways[Number(item ?? 0)] : undefined
  if (gateway !== undefined) {
    const gateways = attachment.gateways.filter((each) => each !== gateway)
    return replace({ ...attachment, gateways }, `the gateway ${gateway} of ${host.name}`)
  }
  const address = attachment.addresses[Number.parseInt(key === 'address' ? (item ?? '') : key, 10)]
  if (address !== undefined && attachment.addresses.length > 1) {
    const addresses = attachment.addresses.filter((each) => each !== address)
    return replace({ ...attachment, addresses }, `the address ${address.ip} of ${host.name}`)
  }
  if (key === 'options' && item !== undefined && Object.hasOwn(attachment.options ?? {}, item)) {
    const { options: all = {}, ...rest } = attachment
    const options = filterValues(all, (_, name) => name !== item)
    const next = Object.keys(options).length === 0 ? rest : { ...rest, options }
    return replace(next, `addresses.${network}.options.${item} of "${host.name}"`)
  }
  if ((key === 'mac' || key === 'options') && attachment[key] !== undefined) {
    const { [key]: _, ...rest } = attachment
    return replace(rest, `addresses.${network}.${key} of "${host.name}"`)
  }

  const { [network]: _, ...others } = host.addresses
  const isNeeded = host.kind === 'node' && (network === lab.management.network || Object.keys(others).length === 0)
  return isNeeded ? null : update(others, `the address of ${host.name} in "${network}"`)
}

function pruneNetworkSetting(lab: Lab, network: Network | undefined, path: readonly string[]): PrunedLab | null {
  if (network === undefined) return null
  const [key = '', name = '', item] = path
  const update = (change: Partial<Network>, description: string): PrunedLab => {
    return { lab: { ...lab, networks: { ...lab.networks, [network.name]: { ...network, ...change } } }, description }
  }

  if (key === 'router' || key === 'gateway') {
    const ips = network[key] ?? []
    const ip = ips[Number(name)]
    if (ip !== undefined)
      return update({ [key]: ips.filter((each) => each !== ip) }, `the ${key} ${ip} of "${network.name}"`)
  }
  const { [name]: ips, ...others } = network.virtual ?? {}
  if (key === 'virtual' && ips !== undefined) {
    const ip = ips[Number(item)]
    if (ip === undefined || ips.length === 1) return update({ virtual: others }, `the virtual IP "${name}"`)
    const virtual = { ...network.virtual, [name]: ips.filter((each) => each !== ip) }
    return update({ virtual }, `the address ${ip} of the virtual IP "${name}"`)
  }
  if (key === 'mtu' && network.mtu !== null) return update({ mtu: null }, `the MTU of "${network.name}"`)
  // Without subnets, each address states its own prefix length.
  if (key === 'subnets' && network.subnets.length > 0 && network.carrier === 'physical')
    return update({ subnets: [] }, `the list of subnets of "${network.name}"`)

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
