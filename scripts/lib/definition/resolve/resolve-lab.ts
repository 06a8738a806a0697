/** Resolves the files of a lab into a draft. */
import type { Json, Lab, ManagementAccess, Platform, DebianRelease } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { parseIpAddress, parseIpRange } from '../../../../renderers/shared/network/subnet.ts'
import { hostOrServiceNameFromYamlPath } from '../file-kind.ts'
import {
  isValidLabYamlFile,
  sortEntriesByKey,
  errorFreeTopLevelYamlEntries,
  type ParsedLabYamlFile,
} from '../definition-file.ts'
import { sortKeysDeep } from '../sort-keys.ts'
import type { PartiallyResolvedLab } from './draft.ts'
import { resolveAllHostDefinitions } from './resolve-hosts.ts'
import { resolveNetworkDefinitions } from './resolve-networks.ts'

/**
 * `texts` are the lab's non-YAML files. `knownServices` lists all available services, and `possibleCarriers` lists those that
 * can provide a network, such as VPNs. `labFileServices` are defined by a key of lab.yaml. Anything that cannot be resolved is left out of the draft and listed in
 * `unresolved`.
 */
export function resolveLabFilesToDraft(
  files: readonly ParsedLabYamlFile[],
  texts: Pick<Lab, 'files' | 'asFound'>,
  knownServices: readonly string[],
  possibleCarriers: readonly string[],
  labFileServices: readonly string[],
): { readonly draft: PartiallyResolvedLab; readonly findings: readonly Finding[] } {
  const services = files.filter(({ kind }) => kind.defines === 'service')
  const enabled = services.map(({ path }) => hostOrServiceNameFromYamlPath(path))
  const carriers = {
    services: enabled,
    isComplete: enabled.every((service) => knownServices.includes(service)),
    possibleCarriers,
  }
  const networks = resolveNetworkDefinitions(
    files.find(({ kind }) => kind.defines === 'networks'),
    carriers,
  )
  const labFile = files.find(({ kind }) => kind.defines === 'lab')
  const general = resolveLabSettings(labFile)
  const labEntries = labFile === undefined ? [] : errorFreeTopLevelYamlEntries(labFile)
  const hosts = resolveAllHostDefinitions(files, general, networks)
  const lab: Lab = {
    name: general.name,
    domain: general.domain,
    management: general.management,
    ...(general.upkeep === undefined ? {} : { upkeep: general.upkeep }),
    ...(general.packages === undefined ? {} : { packages: general.packages }),
    ...(general.timeoutFactor === undefined ? {} : { timeoutFactor: general.timeoutFactor }),
    networks: networks.networks,
    hosts: Object.fromEntries(hosts.valid.map(({ host }) => [host.name, host])),
    services: serviceValues([
      ...services
        .filter(isValidLabYamlFile)
        .map(({ path, value }) => [hostOrServiceNameFromYamlPath(path), value] as const),
      ...labEntries.filter(([key]) => labFileServices.includes(key)),
    ]),
    ...texts,
  }
  const strings = files.flatMap(({ value }) => collectStrings(value))
  const draft: PartiallyResolvedLab = {
    lab,
    addresses: hosts.valid.flatMap(({ addresses }) => addresses),
    gateways: hosts.valid.flatMap(({ gateways }) => gateways),
    routers: networks.routers,
    mentionedAddresses: new Set(strings.flatMap(extractAddresses)),
    mentionedRanges: strings.flatMap((text) => parseIpRange(text) ?? []),
    unresolved: {
      hosts: hosts.unresolved,
      networks: networks.unresolved,
      services: new Set(
        services.filter((file) => !isValidLabYamlFile(file)).map(({ path }) => hostOrServiceNameFromYamlPath(path)),
      ),
      tags: new Set(
        files.filter((file) => hosts.unresolved.has(hostOrServiceNameFromYamlPath(file.path))).flatMap(rawTags),
      ),
      files: new Set(files.filter((file) => !isValidLabYamlFile(file)).map(({ path }) => path)),
    },
  }
  return { draft, findings: [...networks.findings, ...hosts.findings] }
}

interface LabSettings {
  readonly name: string
  readonly domain: string | null
  readonly platform: Platform
  readonly debian?: DebianRelease
  readonly upkeep?: Lab['upkeep']
  readonly packages?: 'install'
  readonly timeoutFactor?: number
  readonly management: ManagementAccess
}

interface RawManagement extends Partial<Omit<ManagementAccess, 'port' | 'otherPorts'>> {
  readonly port?: number | readonly number[]
}

/** If lab.yaml has errors, fallback values let the other rules run. Such a lab is never returned to callers. */
function resolveLabSettings(file: ParsedLabYamlFile | undefined): LabSettings {
  const raw = Object.fromEntries(file === undefined ? [] : errorFreeTopLevelYamlEntries(file)) as Partial<
    Omit<LabSettings, 'management'> & { readonly management: RawManagement }
  >
  const [port = 22, ...otherPorts] = [raw.management?.port ?? []].flat()
  return {
    name: raw.name ?? 'lab',
    domain: raw.domain ?? null,
    platform: raw.platform ?? 'proxmox',
    ...(raw.debian === undefined ? {} : { debian: raw.debian }),
    ...(raw.upkeep === undefined ? {} : { upkeep: raw.upkeep }),
    ...(raw.packages === undefined ? {} : { packages: raw.packages }),
    ...(raw.timeoutFactor === undefined ? {} : { timeoutFactor: raw.timeoutFactor }),
    management: {
      user: raw.management?.user ?? 'root',
      port,
      ...(otherPorts.length === 0 ? {} : { otherPorts }),
      network: raw.management?.network ?? '',
    },
  }
}

function rawTags({ value }: ParsedLabYamlFile): readonly string[] {
  const tags = (value as { readonly tags?: unknown } | null | undefined)?.tags
  return Array.isArray(tags) ? tags.filter((tag) => typeof tag === 'string') : []
}

function collectStrings(value: unknown): readonly string[] {
  if (value !== null && typeof value === 'object') return Object.values(value).flatMap(collectStrings)
  return typeof value === 'string' ? [value] : []
}

function extractAddresses(text: string): readonly string[] {
  if (!/[.:]/.test(text)) return []
  return text.split(/[\s,-]+/).flatMap((word) => parseIpAddress(word)?.ip ?? [])
}

function serviceValues(entries: readonly (readonly [string, unknown])[]): Lab['services'] {
  return Object.fromEntries(
    sortEntriesByKey(entries.map(([name, value]) => [name, sortKeysDeep(value as Json)] as const)),
  )
}
