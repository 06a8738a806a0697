/** Resolves the file of a node or guest into a host. */
import {
  hostDefinitionFile,
  hostLabPath,
  type InterfaceAddress,
  type Attachment,
  type Host,
  type Network,
  type LabPath,
  type Platform,
  type DebianRelease,
} from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { isIpInSubnet, parseIpAddress } from '../../../../renderers/shared/network/subnet.ts'
import { errorFinding, keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import { sortEntriesByKey } from '../definition-file.ts'
import { sortKeysDeep } from '../sort-keys.ts'
import type { LocatedAddress, LocatedGateway } from './draft.ts'
import { parseMebibytes } from './mebibytes.ts'
import { resolveGuestCreateOptions, type RawGuestCreateSection } from './resolve-creation.ts'
import { invalidIpAddressError } from './resolve-networks.ts'

/** A host's file after schema validation. A node has an id, and a guest has a type, vmid and node. */
export interface RawHostDefinition {
  readonly title?: string
  readonly id?: number
  readonly platform?: Platform
  readonly debian?: DebianRelease
  readonly type?: 'lxc' | 'vm'
  readonly vmid?: number
  readonly node?: string
  readonly os?: 'debian' | 'ubuntu' | 'other'
  readonly work?: string
  readonly create?: RawGuestCreateSection
  readonly survives?: { readonly node: string }
  readonly backup?: 'daily' | 'weekly'
  readonly after?: readonly string[]
  readonly memory?: string
  readonly tags?: readonly string[]
  readonly reachedAt?: string
  readonly timeoutFactor?: number
  readonly addresses: Readonly<Record<string, RawAttachment>>
}

/** Defaults from lab.yaml for hosts that do not set these keys. */
export interface LabWideHostDefaults {
  readonly platform: Platform
  readonly debian?: DebianRelease
}

type RawAttachment =
  | string
  | readonly string[]
  | {
      readonly port?: string
      readonly bond?: { readonly ports: readonly string[]; readonly mode?: string }
      readonly address?: string | readonly string[]
      readonly gateway?: string | readonly string[]
      readonly dhcp?: true
      readonly mac?: string
      readonly bridge?: string
      readonly vlan?: number
      readonly options?: Attachment['options']
      readonly inherit?: false
      readonly line?: { readonly latency?: number; readonly loss?: number }
    }

export interface HostDefinitionResult {
  readonly host: Host
  readonly addresses: readonly LocatedAddress[]
  readonly gateways: readonly LocatedGateway[]
  /** If there is any finding, the host counts as unresolved. */
  readonly findings: readonly Finding[]
}

/**
 * `findNetwork` looks up a network by name, and returns null if the network could not be resolved. The host's addresses
 * in such a network are omitted.
 */
export function resolveHostDefinition(
  identity: Pick<Host, 'name' | 'kind'>,
  raw: RawHostDefinition,
  defaults: LabWideHostDefaults,
  findNetwork: (name: string) => Network | null,
): HostDefinitionResult {
  const findings: Finding[] = []
  const attachments = sortEntriesByKey(Object.entries(raw.addresses)).flatMap(([name, attachment]) => {
    const network = findNetwork(name)
    return network === null ? [] : [resolveAttachment(identity, network, attachment, findings)]
  })
  const debian = raw.debian ?? defaults.debian
  if (raw.debian !== undefined && (raw.os ?? 'debian') !== 'debian')
    findings.push(debianWithOtherOsError(identity, raw))
  if (identity.kind === 'guest' && Object.keys(raw.addresses).length === 0 && !isLeftAlone(raw))
    findings.push(noAddressError(identity))
  const reachedAtIp = parseIpAddress(raw.reachedAt ?? '')?.ip ?? null
  if (raw.reachedAt !== undefined && reachedAtIp === null)
    findings.push(invalidIpAddressError(raw.reachedAt, hostLabPath(identity, 'reachedAt')))
  // Sorted now, so that later stages reuse this object instead of sorting a copy.
  const host = sortKeysDeep<Host>({
    ...identity,
    title: raw.title ?? identity.name,
    platform: identity.kind === 'guest' ? 'debian' : (raw.platform ?? defaults.platform),
    ...(debian === undefined ? {} : { debian }),
    ...(raw.timeoutFactor === undefined ? {} : { timeoutFactor: raw.timeoutFactor }),
    id: raw.id ?? null,
    tags: (raw.tags ?? []).toSorted(),
    ...(raw.memory === undefined ? {} : { memoryMiB: parseMebibytes(raw.memory) }),
    ...(reachedAtIp === null ? {} : { reachedAt: reachedAtIp }),
    addresses: Object.fromEntries(
      attachments.map(({ attachment }, _, all) => [
        attachment.network,
        identity.kind === 'node' ? addVlanPort(attachment, all, findNetwork) : attachment,
      ]),
    ),
    guest: resolveGuest(identity, raw),
  })
  return {
    host,
    addresses: attachments.flatMap(({ addresses }) => addresses),
    gateways: attachments.flatMap(({ gateways }) => gateways),
    findings,
  }
}

/** Whether quorate neither creates the guest nor logs in to it. */
function isLeftAlone({ os, create }: RawHostDefinition): boolean {
  return os === 'other' && (create === undefined || create.existing === true)
}

function noAddressError(identity: Pick<Host, 'name' | 'kind'>): Finding {
  const help = 'add a network with an address. Only a guest with "os: other" that quorate does not create needs none'
  return errorFinding('address-missing', hostLabPath(identity, 'addresses'), `"${identity.name}" has no address`, help)
}

function debianWithOtherOsError(identity: Pick<Host, 'name' | 'kind'>, { os }: RawHostDefinition): Finding {
  const message = `"debian" sets a Debian release, but ${identity.name} has "os: ${os}"`
  const help = 'remove "debian" or, if the guest runs Debian, remove "os"'
  return keyErrorFinding('debian-with-other-os', hostLabPath(identity, 'debian'), message, help)
}

/** In a VLAN, a node's port defaults to that VLAN on the port of the bridge, such as eno1.20. */
function addVlanPort(
  attachment: Attachment,
  all: readonly ResolvedAttachment[],
  findNetwork: (name: string) => Network | null,
): Attachment {
  const { bridge, vlan } = findNetwork(attachment.network) ?? {}
  if (vlan === undefined) return attachment
  const isUntagged = (network: Network | null) => network?.bridge === bridge && network?.vlan === undefined
  const parent = all.find((other) => isUntagged(findNetwork(other.attachment.network)))?.attachment.port ?? null
  const isDefault = attachment.port === null || attachment.port === parent
  return parent !== null && isDefault ? { ...attachment, port: `${parent}.${vlan}` } : attachment
}

function resolveGuest(identity: Pick<Host, 'name' | 'kind'>, raw: RawHostDefinition): Host['guest'] {
  if (identity.kind === 'node') return null
  const { type, vmid, node, os = 'debian', work, create, survives, backup, after } = raw
  if (type === undefined || vmid === undefined || node === undefined) {
    throw new Error(`${hostDefinitionFile(identity)} passed schema validation without type, vmid or node`)
  }
  return {
    type,
    vmid,
    node,
    ...(os === 'debian' ? {} : { os }),
    ...(work === undefined ? {} : { work }),
    ...(create === undefined ? {} : { create: resolveGuestCreateOptions(create) }),
    ...(survives === undefined ? {} : { lossMinutes: parseMinutes(survives.node) }),
    ...(backup === undefined ? {} : { backup }),
    ...(after === undefined ? {} : { after }),
  }
}

/** Parses a schema-validated duration such as "15m" or "2h". */
function parseMinutes(text: string): number {
  return Number.parseInt(text, 10) * (text.endsWith('h') ? 60 : 1)
}

interface ResolvedAttachment {
  readonly attachment: Attachment
  readonly addresses: readonly LocatedAddress[]
  readonly gateways: readonly LocatedGateway[]
}

function resolveAttachment(
  identity: Pick<Host, 'name' | 'kind'>,
  network: Network,
  written: RawAttachment,
  findings: Finding[],
): ResolvedAttachment {
  const raw: RawAttachment = written === 'dhcp' ? { dhcp: true } : written
  const longForm =
    typeof raw === 'object' && !Array.isArray(raw) ? (raw as Exclude<RawAttachment, string | readonly string[]>) : null
  const at = hostLabPath(identity, 'addresses', network.name)
  const owner = { host: identity.name, network: network.name }
  const addressTexts =
    longForm === null
      ? locateTexts(raw as string | readonly string[], at)
      : locateTexts(longForm.address ?? [], childPath(at, 'address'))
  if (addressTexts.length === 0 && longForm?.dhcp === undefined) {
    const message = `"${identity.name}" has no address in "${network.name}"`
    findings.push(errorFinding('address-missing', at, message, 'add "address:", or "dhcp: true"'))
  }
  const addresses = addressTexts.flatMap((location) =>
    resolveAddress(location, network, findings).map((parsed) => ({ ...owner, ...parsed })),
  )
  const hops = longForm?.gateway === undefined ? [] : locateTexts(longForm.gateway, childPath(at, 'gateway'))
  const gateways = hops.flatMap(({ text, at: location }) => {
    const gateway = parseIpAddress(text)
    if (gateway === null) findings.push(invalidIpAddressError(text, location))
    return gateway === null ? [] : [{ ...owner, ip: gateway.ip, family: gateway.family, at: location }]
  })
  const attachment = {
    network: network.name,
    addresses: addresses.map(({ address }) => address),
    gateways: gateways.map(({ ip }) => ip),
    port: longForm?.port ?? null,
    ...(longForm?.bond === undefined ? {} : { bond: { mode: 'active-backup', ...longForm.bond } }),
    ...(longForm?.dhcp === undefined ? {} : { byDhcp: true as const }),
    ...(longForm?.mac === undefined ? {} : { mac: longForm.mac.toUpperCase() }),
    ...(longForm?.bridge === undefined ? {} : { bridge: longForm.bridge }),
    ...(longForm?.vlan === undefined ? {} : { vlan: longForm.vlan }),
    ...(longForm?.options === undefined ? {} : { options: longForm.options }),
    ...(longForm?.inherit === undefined ? {} : { inherit: false as const }),
    line:
      longForm?.line === undefined
        ? null
        : { latencyMs: longForm.line.latency ?? 0, lossPercent: longForm.line.loss ?? 0 },
  }
  return { attachment, addresses, gateways }
}

interface LocatedText {
  readonly text: string
  readonly at: LabPath
}

function locateTexts(raw: string | readonly string[], at: LabPath): readonly LocatedText[] {
  if (typeof raw === 'string') return [{ text: raw, at }]
  return raw.map((text, index) => ({ text, at: childPath(at, index) }))
}

function childPath(location: LabPath, ...path: readonly (string | number)[]): LabPath {
  return { ...location, path: [...location.path, ...path] }
}

function resolveAddress(
  { text, at }: LocatedText,
  network: Network,
  findings: Finding[],
): readonly Pick<LocatedAddress, 'address' | 'prefixWritten' | 'at'>[] {
  const parsed = parseIpAddress(text)
  if (parsed === null) {
    findings.push(invalidIpAddressError(text, at))
    return []
  }
  const prefix = parsed.prefix ?? inferPrefix(network, parsed)
  if (prefix === null) {
    const message = `${text} needs a prefix length, because the network "${network.name}" has no subnet to take it from`
    findings.push(
      errorFinding(
        'prefix-missing',
        at,
        message,
        `add the prefix length that your provider gave you, for example ${text}/${parsed.family === 4 ? 24 : 64}`,
      ),
    )
    return []
  }
  const address: InterfaceAddress = { ip: parsed.ip, prefix, family: parsed.family }
  return [{ address, prefixWritten: parsed.prefix !== null, at }]
}

/**
 * Returns the prefix of the subnet that contains the address. An address outside all subnets is reported separately, so
 * any prefix will do for it.
 */
function inferPrefix(network: Network, address: Pick<InterfaceAddress, 'ip' | 'family'>): number | null {
  if (network.subnets.length === 0) return null
  const subnet = network.subnets.find((candidate) => isIpInSubnet(address.ip, candidate))
  return subnet === undefined ? (address.family === 4 ? 32 : 128) : Number(subnet.split('/')[1])
}
