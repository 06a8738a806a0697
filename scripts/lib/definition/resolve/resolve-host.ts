/** A node's or guest's file → a host. */
import type {
  Address,
  Attachment,
  Host,
  Network,
  Place,
  Platform,
  Release,
} from '../../../../renderers/shared/model/lab.ts'
import { hostFile, hostPlace } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { isIn, readAddress } from '../address.ts'
import { mistake } from '../../../../renderers/shared/model/mistake.ts'
import type { PlacedAddress, PlacedGateway } from './draft.ts'
import { sortedByKey } from '../lab-file.ts'
import { mebibytes } from './mebibytes.ts'
import { resolveCreation, type WrittenCreation } from './resolve-creation.ts'
import { notAnAddress } from './resolve-networks.ts'
import { sortedKeys } from '../sorted-keys.ts'

/** As the schema promises it; a node has an id, a guest a type, vmid and node. */
export interface WrittenHost {
  readonly title?: string
  readonly id?: number
  readonly platform?: Platform
  readonly debian?: Release
  readonly type?: 'lxc' | 'vm'
  readonly vmid?: number
  readonly node?: string
  readonly work?: string
  readonly create?: WrittenCreation
  readonly survives?: { readonly node: string }
  readonly backup?: 'daily' | 'weekly'
  readonly memory?: string
  readonly tags?: readonly string[]
  readonly reachedAt?: string
  readonly addresses: Readonly<Record<string, WrittenAttachment>>
}

/** What lab.yaml says of hosts that say nothing of it themselves. */
export interface Usual {
  readonly platform: Platform
  readonly debian?: Release
}

type WrittenAttachment =
  | string
  | readonly string[]
  | {
      readonly port?: string
      readonly bond?: { readonly ports: readonly string[]; readonly mode?: string }
      readonly address: string | readonly string[]
      readonly gateway?: string | readonly string[]
      readonly dhcp?: true
      readonly line?: { readonly latency?: number; readonly loss?: number }
    }

export interface ResolvedHost {
  readonly host: Host
  readonly addresses: readonly PlacedAddress[]
  readonly gateways: readonly PlacedGateway[]
  /** Any of them makes the host unsure. */
  readonly findings: readonly Finding[]
}

/** `networkOf` gives the network of a name; null where it is not understood: such an attachment is left out. */
export function resolveHost(
  identity: Pick<Host, 'name' | 'kind'>,
  written: WrittenHost,
  usual: Usual,
  networkOf: (name: string) => Network | null,
): ResolvedHost {
  const findings: Finding[] = []
  const attachments = sortedByKey(Object.entries(written.addresses)).flatMap(([name, attachment]) => {
    const network = networkOf(name)
    return network === null ? [] : [resolveAttachment(identity, network, attachment, findings)]
  })
  const debian = written.debian ?? usual.debian
  const outside = readAddress(written.reachedAt ?? '')?.ip ?? null
  if (written.reachedAt !== undefined && outside === null)
    findings.push(notAnAddress(written.reachedAt, hostPlace(identity, 'reachedAt')))
  // In this order it is the same object in every later stage.
  const host = sortedKeys<Host>({
    ...identity,
    title: written.title ?? identity.name,
    platform: identity.kind === 'guest' ? 'debian' : (written.platform ?? usual.platform),
    ...(debian === undefined ? {} : { debian }),
    id: written.id ?? null,
    tags: (written.tags ?? []).toSorted(),
    ...(written.memory === undefined ? {} : { memoryMiB: mebibytes(written.memory) }),
    ...(outside === null ? {} : { reachedAt: outside }),
    addresses: Object.fromEntries(attachments.map(({ attachment }) => [attachment.network, attachment])),
    guest: guestFacts(identity, written),
  })
  return {
    host,
    addresses: attachments.flatMap(({ addresses }) => addresses),
    gateways: attachments.flatMap(({ gateways }) => gateways),
    findings,
  }
}

function guestFacts(identity: Pick<Host, 'name' | 'kind'>, written: WrittenHost): Host['guest'] {
  if (identity.kind === 'node') return null
  const { type, vmid, node, work, create, survives, backup } = written
  if (type === undefined || vmid === undefined || node === undefined) {
    throw new Error(`${hostFile(identity)} was let through by its schema without type, vmid or node`)
  }
  return {
    type,
    vmid,
    node,
    ...(work === undefined ? {} : { work }),
    ...(create === undefined ? {} : { create: resolveCreation(create) }),
    ...(survives === undefined ? {} : { lossMinutes: minutes(survives.node) }),
    ...(backup === undefined ? {} : { backup }),
  }
}

/** "15m" or "2h", as the schema promises. */
function minutes(text: string): number {
  return Number.parseInt(text, 10) * (text.endsWith('h') ? 60 : 1)
}

interface ReadAttachment {
  readonly attachment: Attachment
  readonly addresses: readonly PlacedAddress[]
  readonly gateways: readonly PlacedGateway[]
}

function resolveAttachment(
  identity: Pick<Host, 'name' | 'kind'>,
  network: Network,
  written: WrittenAttachment,
  findings: Finding[],
): ReadAttachment {
  const long =
    typeof written === 'object' && !Array.isArray(written)
      ? (written as Exclude<WrittenAttachment, string | readonly string[]>)
      : null
  const at = hostPlace(identity, 'addresses', network.name)
  const ofHost = { host: identity.name, network: network.name }
  const written1 =
    long === null ? placed(written as string | readonly string[], at) : placed(long.address, below(at, 'address'))
  const addresses = written1.flatMap((place) =>
    readAttachment(place, network, findings).map((read) => ({ ...ofHost, ...read })),
  )
  const hops = long?.gateway === undefined ? [] : placed(long.gateway, below(at, 'gateway'))
  const gateways = hops.flatMap(({ text, at: place }) => {
    const gateway = readAddress(text)
    if (gateway === null) findings.push(notAnAddress(text, place))
    return gateway === null ? [] : [{ ...ofHost, ip: gateway.ip, family: gateway.family, at: place }]
  })
  const attachment = {
    network: network.name,
    addresses: addresses.map(({ address }) => address),
    gateways: gateways.map(({ ip }) => ip),
    port: long?.port ?? null,
    ...(long?.bond === undefined ? {} : { bond: { mode: 'active-backup', ...long.bond } }),
    ...(long?.dhcp === undefined ? {} : { byDhcp: true as const }),
    line: long?.line === undefined ? null : { latencyMs: long.line.latency ?? 0, lossPercent: long.line.loss ?? 0 },
  }
  return { attachment, addresses, gateways }
}

interface PlacedText {
  readonly text: string
  readonly at: Place
}

function placed(written: string | readonly string[], at: Place): readonly PlacedText[] {
  if (typeof written === 'string') return [{ text: written, at }]
  return written.map((text, index) => ({ text, at: below(at, index) }))
}

function below(place: Place, ...path: readonly (string | number)[]): Place {
  return { ...place, path: [...place.path, ...path] }
}

function readAttachment(
  { text, at }: PlacedText,
  network: Network,
  findings: Finding[],
): readonly Pick<PlacedAddress, 'address' | 'prefixWritten' | 'at'>[] {
  const read = readAddress(text)
  if (read === null) {
    findings.push(notAnAddress(text, at))
    return []
  }
  const prefix = read.prefix ?? prefixIn(network, read)
  if (prefix === null) {
    const message = `${text} has no prefix, and the network "${network.name}" has no subnet to take it from`
    findings.push(
      mistake(
        'prefix-missing',
        at,
        message,
        `add the prefix that your provider gave you, for example ${text}/${read.family === 4 ? 24 : 64}`,
      ),
    )
    return []
  }
  const address: Address = { ip: read.ip, prefix, family: read.family }
  return [{ address, prefixWritten: read.prefix !== null, at }]
}

/** That of the subnet it is in; an address outside of all is a mistake of its own, and one of them serves as well as another. */
function prefixIn(network: Network, address: Pick<Address, 'ip' | 'family'>): number | null {
  if (network.subnets.length === 0) return null
  const subnet = network.subnets.find((candidate) => isIn(address.ip, candidate))
  return subnet === undefined ? (address.family === 4 ? 32 : 128) : Number(subnet.split('/')[1])
}
