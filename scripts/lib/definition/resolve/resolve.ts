/** The files of a lab → a draft of it. */
import type { Json, Lab, Management, Platform, Release } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { readAddress, writtenRange } from '../address.ts'
import type { Draft } from './draft.ts'
import { nameOf } from '../file-kind.ts'
import { isSound, sortedByKey, soundEntries, type LabFile } from '../lab-file.ts'
import { resolveHosts } from './resolve-hosts.ts'
import { resolveNetworks } from './resolve-networks.ts'
import { sortedKeys } from '../sorted-keys.ts'

/** `texts` are the lab's files that are no YAML; `known` are the services there can be, `able` those that can carry a network. What cannot be understood is left out of the draft and named in `unsure`. */
export function resolve(
  files: readonly LabFile[],
  texts: Pick<Lab, 'files' | 'asFound'>,
  known: readonly string[],
  able: readonly string[],
): { readonly draft: Draft; readonly findings: readonly Finding[] } {
  const services = files.filter(({ kind }) => kind.of === 'service')
  const run = services.map(({ path }) => nameOf(path))
  const carriers = { services: run, complete: run.every((service) => known.includes(service)), able }
  const networks = resolveNetworks(
    files.find(({ kind }) => kind.of === 'networks'),
    carriers,
  )
  const general = generalFacts(files.find(({ kind }) => kind.of === 'lab'))
  const hosts = resolveHosts(files, general, networks)
  const lab: Lab = {
    name: general.name,
    domain: general.domain,
    management: general.management,
    ...(general.upkeep === undefined ? {} : { upkeep: general.upkeep }),
    ...(general.packages === undefined ? {} : { packages: general.packages }),
    networks: networks.networks,
    hosts: Object.fromEntries(hosts.sound.map(({ host }) => [host.name, host])),
    services: servicesOf(services.filter(isSound)),
    ...texts,
  }
  const words = files.flatMap(({ value }) => textsIn(value))
  const draft: Draft = {
    lab,
    addresses: hosts.sound.flatMap(({ addresses }) => addresses),
    gateways: hosts.sound.flatMap(({ gateways }) => gateways),
    routers: networks.routers,
    mentioned: new Set(words.flatMap(mentionedIn)),
    leased: words.flatMap((text) => writtenRange(text) ?? []),
    unsure: {
      hosts: hosts.unsure,
      networks: networks.unsure,
      services: new Set(services.filter((file) => !isSound(file)).map(({ path }) => nameOf(path))),
      tags: new Set(files.filter((file) => hosts.unsure.has(nameOf(file.path))).flatMap(tagsIn)),
      files: new Set(files.filter((file) => !isSound(file)).map(({ path }) => path)),
    },
  }
  return { draft, findings: [...networks.findings, ...hosts.findings] }
}

interface General {
  readonly name: string
  readonly domain: string | null
  readonly platform: Platform
  readonly debian?: Release
  readonly upkeep?: Lab['upkeep']
  readonly packages?: 'install'
  readonly management: Management
}

interface WrittenManagement extends Partial<Omit<Management, 'port' | 'otherPorts'>> {
  readonly port?: number | readonly number[]
}

/** Where lab.yaml has a mistake, values that let the other rules go on; such a lab is never handed out. */
function generalFacts(file: LabFile | undefined): General {
  const written = Object.fromEntries(file === undefined ? [] : soundEntries(file)) as Partial<
    Omit<General, 'management'> & { readonly management: WrittenManagement }
  >
  const [port = 22, ...otherPorts] = [written.management?.port ?? []].flat()
  return {
    name: written.name ?? 'lab',
    domain: written.domain ?? null,
    platform: written.platform ?? 'proxmox',
    ...(written.debian === undefined ? {} : { debian: written.debian }),
    ...(written.upkeep === undefined ? {} : { upkeep: written.upkeep }),
    ...(written.packages === undefined ? {} : { packages: written.packages }),
    management: {
      user: written.management?.user ?? 'root',
      port,
      ...(otherPorts.length === 0 ? {} : { otherPorts }),
      network: written.management?.network ?? '',
    },
  }
}

function tagsIn({ value }: LabFile): readonly string[] {
  const tags = (value as { readonly tags?: unknown } | null | undefined)?.tags
  return Array.isArray(tags) ? tags.filter((tag) => typeof tag === 'string') : []
}

function textsIn(value: unknown): readonly string[] {
  if (value !== null && typeof value === 'object') return Object.values(value).flatMap(textsIn)
  return typeof value === 'string' ? [value] : []
}

function mentionedIn(text: string): readonly string[] {
  if (!/[.:]/.test(text)) return []
  return text.split(/[\s,-]+/).flatMap((word) => readAddress(word)?.ip ?? [])
}

function servicesOf(files: readonly LabFile[]): Lab['services'] {
  return Object.fromEntries(
    sortedByKey(files.map(({ path, value }) => [nameOf(path), sortedKeys(value as Json)] as const)),
  )
}
