/** Names the settings that still have an address that leaves the lab. Pure. */
import { defineEffect, type Lab, type LabEffect, type Renderer } from '../../../renderers/renderer.ts'
import { isRecord, unique } from '../../../renderers/shared/collections.ts'
import { listHostIps } from '../../../renderers/shared/guests/storage-servers.ts'
import {
  appsFolder,
  asFoundFolder,
  hostDefinitionFile,
  labFile,
  networksFile,
} from '../../../renderers/shared/model/lab.ts'
import { parseIpAddress } from '../../../renderers/shared/network/subnet.ts'

const stillUsed = defineEffect('address-still-used', 'notice', 'Leaves settings with the old address of', 'guest')

/** A text of the lab. `place` is the path to a value, or the number of a line. */
interface Setting {
  readonly file: string
  readonly place: string
  readonly text: string
}

interface LostAddress extends Pick<LabEffect, 'subject' | 'noun'> {
  readonly ip: string
  /** The start of the effect's sentence. */
  readonly cause: string
  /** Set if the address left with an earlier change, so that only the files that gain it are named. */
  readonly isEarlier?: boolean
}

export function describeOrphanedAddresses(
  before: Lab,
  after: Lab,
  renderers: readonly Renderer[],
): readonly LabEffect[] {
  const virtual = listVirtualAddresses(after).map(({ ip }) => ip)
  const taken = new Set([...Object.values(after.hosts).flatMap(listHostIps), ...virtual])
  const candidates = [
    ...listAddressesOfDestroyedGuests(before, after),
    ...listAddressesOfOtherHosts(before, after),
    ...listVirtualAddresses(before),
  ]
  const lost = candidates.filter(({ ip }) => !taken.has(ip))
  if (lost.length === 0) return []

  const [oldSettings, settings] = [indexByAddress(before, renderers), indexByAddress(after, renderers)]
  return lost.flatMap(({ subject, noun, ip, cause, isEarlier }) => {
    const known = new Set(isEarlier === true ? oldSettings.get(ip)?.map(({ file }) => file) : [])
    const users = settings.get(ip)?.filter(({ file }) => !known.has(file)) ?? []
    if (users.length === 0) return []
    return { ...stillUsed(subject, `${cause}, but it is still in ${formatPlaces(users)}.`), noun }
  })
}

function listAddressesOfDestroyedGuests(before: Lab, after: Lab): readonly LostAddress[] {
  return Object.values(after.guestsToDestroy ?? {}).flatMap(({ host }) => {
    const { name, guest } = host
    // The file may have lost an address, or its network, as it got the key.
    const old = before.hosts[name]?.guest?.vmid === guest.vmid ? before.hosts[name] : undefined
    return unique([host, old ?? host].flatMap(listHostIps)).map((ip) => {
      const cause = `No host has ${ip} once ${name} is destroyed`
      return { subject: name, noun: 'guest', ip, cause, isEarlier: old === undefined }
    })
  })
}

/** A guest that only leaves the lab keeps running at its address. A renamed one keeps its VMID. */
function listAddressesOfOtherHosts(before: Lab, after: Lab): readonly LostAddress[] {
  const vmids = new Set(Object.values(after.hosts).flatMap(({ guest }) => guest?.vmid ?? []))
  return Object.values(before.hosts).flatMap((host) => {
    const { name, kind, guest } = host
    const stays = Object.hasOwn(after.hosts, name) || (guest?.vmid != null && vmids.has(guest.vmid))
    if (kind === 'guest' && !stays) return []
    const fate = stays ? `is no longer an address of ${name}` : `leaves the lab with ${name}`
    return listHostIps(host).map((ip) => ({ subject: name, noun: kind, ip, cause: `${ip} ${fate}` }))
  })
}

function listVirtualAddresses({ networks }: Lab): readonly LostAddress[] {
  return Object.values(networks).flatMap(({ name, router, virtual = {} }) =>
    [['router', router] as const, ...Object.entries(virtual)].flatMap(([subject, ips]) =>
      ips.map((ip) => ({ subject, noun: 'virtual IP', ip, cause: `${ip} is no longer a virtual IP in ${name}` })),
    ),
  )
}

function indexByAddress(lab: Lab, renderers: readonly Renderer[]): ReadonlyMap<string, readonly Setting[]> {
  const index = new Map<string, Setting[]>()
  for (const setting of listSettings(lab, renderers))
    for (const ip of findAddresses(setting.text)) index.getOrInsert(ip, []).push(setting)
  return index
}

function* listSettings(lab: Lab, renderers: readonly Renderer[]): Iterable<Setting> {
  for (const { service, isDefinedInLabFile } of renderers)
    if (isDefinedInLabFile === true) yield* listValues(labFile, lab.services[service], service)
    else yield* listValues(`services/${service}.yaml`, lab.services[service])
  for (const { name, gateway } of Object.values(lab.networks)) yield* listValues(networksFile, { gateway }, name)

  for (const host of Object.values(lab.hosts)) {
    const file = hostDefinitionFile(host)
    yield* listValues(file, { reachedAt: host.reachedAt, create: host.guest?.create })
    for (const { network, gateways } of Object.values(host.addresses))
      yield* listValues(file, gateways, `addresses.${network}.gateway`)
  }

  const folders = { 'files/': lab.files, [appsFolder]: lab.appFiles, [asFoundFolder]: lab.asFound }
  for (const [folder, files = {}] of Object.entries(folders))
    for (const [path, content] of Object.entries(files))
      if (typeof content === 'string') yield* listLines(`${folder}${path}`, content)
}

/** A key may be an address too. The items of a list are named only if they are maps. */
function* listValues(file: string, value: unknown, place = ''): Iterable<Setting> {
  if (typeof value === 'string') yield { file, place, text: value }
  else if (Array.isArray(value))
    for (const [index, item] of value.entries())
      yield* listValues(file, item, isRecord(item) ? `${place}[${index}]` : place)
  else if (isRecord(value))
    for (const [key, item] of Object.entries(value)) {
      const inner = place === '' ? key : `${place}.${key}`
      yield { file, place: inner, text: key }
      yield* listValues(file, item, inner)
    }
}

function* listLines(file: string, content: string): Iterable<Setting> {
  for (const [index, text] of content.split('\n').entries())
    if (!text.trimStart().startsWith('#')) yield { file, place: `line ${index + 1}`, text }
}

/** Whole addresses only, also with a port, in a URL or at the end of a sentence. */
const ipv4Pattern = /(?<!\d\.?)\d{1,3}(?:\.\d{1,3}){3}(?!\.?\d)/g
/** A name and a colon may come first, as in Docker's "db:2001:db8::1". */
const ipv6Pattern = /(?<![\w:])(?:[\w-]{1,63}:)?((?:[\da-f]{0,4}:){2,7}[\da-f]{0,4})(?![\w:])/gi

/** In canonical form. */
function findAddresses(text: string): readonly string[] {
  const ipv6 = [...text.matchAll(ipv6Pattern)].flatMap(
    ([whole, rest = '']) => (parseIpAddress(whole) ?? parseIpAddress(rest))?.ip ?? [],
  )
  return [...(text.match(ipv4Pattern) ?? []), ...ipv6]
}

function formatPlaces(settings: readonly Setting[]): string {
  const byFile = [...Map.groupBy(settings, ({ file }) => file)]
  return byFile.map(([file, own]) => `${file} (${unique(own.map(({ place }) => place)).join(', ')})`).join(', ')
}
