/** Resolves the files in nodes/ and guests/ into hosts. */
import { showValue } from '../../../../renderers/shared/display-value.ts'
import {
  hostLabPath,
  type GuestToDestroy,
  type Host,
  type InterfaceAddress,
  type Attachment,
  type Network,
  type Lab,
} from '../../../../renderers/shared/model/lab.ts'
import { builtinHostGroups, type Finding } from '../../../../renderers/renderer.ts'
import { errorFinding, type Reporter } from '../../../../renderers/shared/model/findings.ts'
import { nameFromYamlPath, hasNoErrors, definesHost, errorFreeEntries, type DefinitionFile } from '../file-kind.ts'
import { formatDidYouMean } from '../../../../renderers/shared/did-you-mean.ts'
import { sortKeysDeep } from '../sort-keys.ts'
import type { RawNode, RawGuest, RawNodeAttachment, RawGuestAttachment, RawLab } from '../schema/raw-types.ts'
import {
  asMap,
  compareStrings,
  isRecord,
  sortedEntries,
  omitUndefined,
  mapValues,
} from '../../../../renderers/shared/collections.ts'
import { toLongForm } from '../guest-defaults/defaults.ts'
import { findContainingSubnet } from '../../../../renderers/shared/network/subnet.ts'
import { resolveIp, type ResolvedNetworks } from './resolve-networks.ts'
import { resolveWithFindings, locateTexts, type LocatedAddress, type LocatedGateway } from './draft.ts'
import { parseMebibytes } from './mebibytes.ts'
import { resolveGuestCreateOptions, type RawGuestCreateSection } from './resolve-creation.ts'

/** A host's file after schema validation. A node has an id, and a guest has a type, vmid and node. */
interface RawHostDefinition extends Partial<Omit<RawNode & RawGuest, 'addresses'>> {
  readonly create?: RawGuestCreateSection
  readonly addresses: Readonly<Record<string, WrittenAttachment>>
}

type WrittenAttachment = string | readonly string[] | RawAttachment

type RawAttachment = Omit<RawNodeAttachment, 'address'> & RawGuestAttachment

export interface ResolvedHosts {
  readonly valid: readonly ResolvedHost[]
  readonly unresolved: ReadonlySet<string>
  readonly findings: readonly Finding[]
}

interface ResolvedHost {
  readonly host: Host
  readonly addresses: readonly LocatedAddress[]
  readonly gateways: readonly LocatedGateway[]
}

/** The host that is being resolved. It collects the addresses and gateways of its attachments. */
interface HostInProgress extends Pick<Host, 'name' | 'kind'> {
  readonly defaults: Partial<RawLab>
  readonly networks: Lab['networks']
  readonly addresses: LocatedAddress[]
  readonly gateways: LocatedGateway[]
}

/** Resolves every host that it can, and lists the others in `unresolved`. */
export function resolveHosts(
  files: readonly DefinitionFile[],
  defaults: Partial<RawLab>,
  networks: ResolvedNetworks,
): ResolvedHosts {
  const findings: Finding[] = []
  const unresolved = new Set<string>()
  const resolved: ResolvedHost[] = []
  for (const file of files.filter(({ kind }) => definesHost(kind))) {
    const name = nameFromYamlPath(file.path)
    const kind = file.kind.defines as Host['kind']
    const raw = salvageHost(file, resolved.length)
    const context: HostInProgress = { name, kind, defaults, networks: networks.networks, addresses: [], gateways: [] }
    const { host, findings: own } = resolveWithFindings(hostLabPath(context), (report) => {
      checkHostName(report, name, kind)
      checkNetworkNames(report, asMap(file.value)['addresses'], networks)
      return { host: raw && resolveHost(report, context, raw) }
    })
    findings.push(...own)
    if (host === null || own.length > 0) unresolved.add(name)
    else resolved.push({ host, addresses: context.addresses, gateways: context.gateways })
  }
  const sorted = resolved.toSorted((a, b) => compareStrings(a.host.name, b.host.name))
  // DNS and some file systems ignore case.
  const nodes = new Map<string, Host>()
  for (const { host } of sorted) if (host.kind === 'node') nodes.getOrInsert(host.name.toLowerCase(), host)
  const findNamesake = (host: Host) => nodes.get(host.name.toLowerCase()) ?? host
  const hasNodeName = ({ host }: ResolvedHost) => findNamesake(host) !== host
  for (const { host } of sorted.filter(hasNodeName)) {
    const { name } = findNamesake(host)
    const message =
      name === host.name
        ? `a node and a guest are both named "${name}"`
        : `"${host.name}" differs from the node "${name}" only in case`
    const help = 'rename one of the files, because host names must be unique'
    findings.push(errorFinding('host-name', hostLabPath(host), message, help))
  }
  return { valid: sorted.filter((each) => !hasNodeName(each)), unresolved, findings }
}

/** For the valid file of a guest that leaves the lab. The rest of the lab need not fit that file any more. */
export function resolveDepartingHost(file: DefinitionFile, networks: Lab['networks']): GuestToDestroy['host'] {
  const name = nameFromYamlPath(file.path)
  const context: HostInProgress = { name, kind: 'guest', defaults: {}, networks, addresses: [], gateways: [] }
  const { host } = resolveWithFindings(hostLabPath(context), (report) => ({
    host: resolveHost(report, context, file.value as RawHostDefinition),
  }))
  return { ...host, guest: host.guest! }
}

/**
 * Returns the valid parts of a host's file, or null if too little is left. A host with an invalid title or ID keeps its
 * addresses, so that the rest of the lab can be checked against them. An invalid ID is replaced by a negative one. A
 * lab with such a host is never returned to callers.
 */
function salvageHost(file: DefinitionFile, index: number): RawHostDefinition | null {
  if (hasNoErrors(file)) return file.value as RawHostDefinition
  const raw = errorFreeEntries(file) as Partial<RawHostDefinition>
  const { addresses, node } = raw
  if (addresses === undefined) return null
  if (file.kind.defines === 'node') return { id: -1 - index, ...raw, addresses }
  return node === undefined ? null : { type: 'lxc', vmid: -1 - index, ...raw, addresses, node }
}

/**
 * Host names follow RFC 1123, as in Proxmox VE. The names of built-in groups and "localhost" are reserved. Only a node
 * may have capitals, because its name must be exactly the one that Proxmox VE has for it.
 */
function checkHostName(report: Reporter, name: string, kind: Host['kind']): void {
  const compared = kind === 'node' ? name.toLowerCase() : name
  if ([...builtinHostGroups, 'localhost'].includes(compared))
    return report.error('host-name', `"${name}" is reserved and cannot be used as a host name`, 'rename the file')
  const isWellFormed = /^(?!\d+$)[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/i.test(name)
  if (isWellFormed && compared === name.toLowerCase()) return
  const legal = (name.toLowerCase().match(/[a-z0-9]+/g) ?? []).join('-')
  const example = /^\d*$/.test(legal) ? '' : `, for example ${legal}.yaml`
  const letters = kind === 'node' ? 'letters' : 'lower-case letters'
  const help = `rename the file, using at most 63 ${letters}, digits and hyphens (not only digits)${example}`
  report.error('host-name', `${showValue(name)} is not a valid host name`, help)
}

/** Unknown networks are reported even if the host has other errors. */
function checkNetworkNames(report: Reporter, addresses: unknown, { networks, unresolved }: ResolvedNetworks): void {
  // If a network's entry is empty, its keys were not indented enough and only look like network names.
  if (unresolved === null || !isRecord(addresses) || Object.values(addresses).includes(null)) return
  for (const name of Object.keys(addresses).toSorted()) {
    if (Object.hasOwn(networks, name) || unresolved.has(name) || !/^[a-z][a-z0-9_-]*$/.test(name)) continue
    const help = formatDidYouMean(name, Object.keys(networks), 'network in networks.yaml')
    report.at('addresses', name).keyError('unknown-network', `there is no network ${showValue(name)}`, help)
  }
}

/** The host's addresses in a network that could not be resolved are omitted. */
function resolveHost(report: Reporter, context: HostInProgress, raw: RawHostDefinition): Host {
  const { name, kind, defaults, networks } = context
  const attachments: Record<string, Attachment> = {}
  for (const [key, written] of sortedEntries(raw.addresses)) {
    const network = networks[key]
    if (network) attachments[key] = resolveAttachment(report.at('addresses', key), context, network, written)
  }
  if (raw.debian !== undefined && (raw.os ?? 'debian') !== 'debian') {
    const message = `"debian" sets a Debian release, but ${name} has "os: ${raw.os}"`
    const help = 'remove "debian" or, if the guest runs Debian, remove "os"'
    report.at('debian').keyError('debian-with-other-os', message, help)
  }
  const isLeftAlone = raw.os === 'other' && (raw.create === undefined || raw.create.existing === true)
  if (kind === 'guest' && Object.keys(raw.addresses).length === 0 && !isLeftAlone) {
    const help = 'add a network with an address. Only a guest with "os: other" that quorate does not create needs none'
    report.at('addresses').error('address-missing', `"${name}" has no address`, help)
  }
  const reachedAt = raw.reachedAt === undefined ? undefined : resolveIp(report.at('reachedAt'), raw.reachedAt)?.ip
  // Sorted now, so that later stages reuse this object instead of sorting a copy.
  return sortKeysDeep<Host>({
    name,
    kind,
    title: raw.title ?? name,
    platform: kind === 'guest' ? 'debian' : (raw.platform ?? defaults.platform ?? 'proxmox'),
    id: raw.id ?? null,
    tags: (raw.tags ?? []).toSorted(),
    ...omitUndefined({ debian: raw.debian ?? defaults.debian, timeoutFactor: raw.timeoutFactor, reachedAt }),
    ...(raw.memory !== undefined && { memoryMiB: parseMebibytes(raw.memory) }),
    addresses: kind === 'node' ? addVlanPorts(attachments, networks) : attachments,
    guest: kind === 'node' ? null : resolveGuest(report.location.file, raw),
  })
}

/** In a VLAN, a node's port defaults to that VLAN on the port of the bridge, such as eno1.20. */
function addVlanPorts(attachments: Host['addresses'], networks: Lab['networks']): Host['addresses'] {
  return mapValues(attachments, (attachment, name) => {
    const { bridge, vlan } = networks[name]!
    if (vlan === undefined) return attachment
    const isUntagged = (network?: Network) => network?.bridge === bridge && network.vlan === undefined
    const parent = Object.values(attachments).find((other) => isUntagged(networks[other.network]))?.port ?? null
    const isDefault = attachment.port === null || attachment.port === parent
    return parent !== null && isDefault ? { ...attachment, port: `${parent}.${vlan}` } : attachment
  })
}

function resolveGuest(file: string, raw: RawHostDefinition): Host['guest'] {
  const { type, vmid, node, work, backup, after } = raw
  if (type === undefined || vmid === undefined || node === undefined)
    throw new Error(`${file} passed schema validation without type, vmid or node`)
  const os = raw.os === 'debian' ? undefined : raw.os
  const create = raw.create && resolveGuestCreateOptions(raw.create)
  const lossMinutes = raw.survives && parseMinutes(raw.survives.node)
  return omitUndefined({ type, vmid, node, os, work, create, lossMinutes, backup, after })
}

/** Parses a schema-validated duration such as "15m" or "2h". */
function parseMinutes(text: string): number {
  return Number.parseInt(text, 10) * (text.endsWith('h') ? 60 : 1)
}

function resolveAttachment(
  report: Reporter,
  context: HostInProgress,
  network: Network,
  written: WrittenAttachment,
): Attachment {
  const raw = toLongForm(written) as RawAttachment
  const owner = { host: context.name, network: network.name }
  const texts = locateTexts(isRecord(written) ? report.at('address') : report, raw.address)
  if (texts.length === 0 && raw.dhcp === undefined) {
    const message = `"${context.name}" has no address in "${network.name}"`
    report.error('address-missing', message, 'add "address:", or "dhcp: true"')
  }
  const addresses: InterfaceAddress[] = []
  for (const [text, here] of texts) {
    const address = resolveAddress(here, text, network)
    if (address === null) continue
    addresses.push(address)
    context.addresses.push({ ...owner, address, prefixWritten: text.includes('/'), at: here.location })
  }
  const gateways: string[] = []
  for (const [text, here] of locateTexts(report.at('gateway'), raw.gateway)) {
    const gateway = resolveIp(here, text)
    if (gateway === null) continue
    gateways.push(gateway.ip)
    context.gateways.push({ ...owner, ip: gateway.ip, family: gateway.family, at: here.location })
  }
  const { port = null, dhcp: byDhcp, bridge, vlan, options, inherit } = raw
  const bond = raw.bond && { mode: 'active-backup', ...raw.bond }
  const line = raw.line ? { latencyMs: raw.line.latency ?? 0, lossPercent: raw.line.loss ?? 0 } : null
  const optional = omitUndefined({ bond, byDhcp, mac: raw.mac?.toUpperCase(), bridge, vlan, options, inherit })
  return { network: network.name, addresses, gateways, port, line, ...optional }
}

/** An address without a prefix length gets that of the subnet that contains it. */
function resolveAddress(report: Reporter, text: string, { name, subnets }: Network): InterfaceAddress | null {
  const parsed = resolveIp(report, text)
  if (parsed === null) return null
  const { ip, prefix, family } = parsed
  if (prefix !== null) return { ip, prefix, family }
  const subnet = findContainingSubnet(ip, subnets)
  if (subnet !== null) return { ip, prefix: Number(subnet.split('/')[1]), family }
  // An address outside all subnets is reported separately, so any prefix will do for it.
  if (subnets.length > 0) return { ip, prefix: family === 4 ? 32 : 128, family }
  const message = `${text} needs a prefix length, because the network "${name}" has no subnet to take it from`
  const help = `add the prefix length that your provider gave you, for example ${text}/${family === 4 ? 24 : 64}`
  report.error('prefix-missing', message, help)
  return null
}
