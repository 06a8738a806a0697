/** Resolves the files of a lab into a draft. */
import type { Lab, ManagementAccess } from '../../../../renderers/shared/model/lab.ts'
import type { Finding, Renderer } from '../../../../renderers/renderer.ts'
import { parseIpAddress, parseIpRange } from '../../../../renderers/shared/network/subnet.ts'
import { nameFromYamlPath, hasNoErrors, errorFreeEntries, listWrittenTags, type DefinitionFile } from '../file-kind.ts'
import { isFaultRule } from '../accepted-faults.ts'
import { acceptsLastSshKey } from '../accepted-warnings.ts'
import { sortKeysDeep } from '../sort-keys.ts'
import { omitUndefined, filterValues } from '../../../../renderers/shared/collections.ts'
import type { RawLab } from '../schema/raw-types.ts'
import type { LabDraft } from './draft.ts'
import { resolveHosts } from './resolve-hosts.ts'
import { resolveNetworks } from './resolve-networks.ts'
import { checkDestroyKeys, isFileOfGuestToDestroy, resolveGuestsToDestroy } from '../guests-to-destroy.ts'

/** The lab's files that are not definitions. */
export type LabFiles = Pick<Lab, 'files' | 'binaryFiles' | 'asFound' | 'appFiles'>

/** Anything that cannot be resolved is left out, and listed in `unresolved`. */
export function resolveLabFilesToDraft(
  files: readonly DefinitionFile[],
  texts: LabFiles,
  renderers: readonly Renderer[],
): { readonly draft: LabDraft; readonly findings: readonly Finding[] } {
  const settings = readLabSettings(files)
  const networks = resolveNetworks(files, renderers)
  const staying = files.filter((file) => !isFileOfGuestToDestroy(file))
  const hosts = resolveHosts(staying, settings, networks)
  const guestsToDestroy = resolveGuestsToDestroy(files, networks.networks)
  // If lab.yaml has errors, fallback values let the other rules run. Such a lab is never returned to callers.
  const { name = 'lab', domain = null, management = { network: '' }, upkeep, packages, timeoutFactor } = settings
  const faults = settings.acceptWarnings?.filter(({ rule }) => isFaultRule(rule)) ?? []
  const lab: Lab = {
    name,
    domain,
    management: resolveManagement(management),
    ...omitUndefined({ upkeep, packages, timeoutFactor, guestsToDestroy }),
    ...(settings.acceptWarnings?.some(acceptsLastSshKey) === true && { acceptsLastSshKey: true }),
    ...(faults.length > 0 && { acceptedFaults: faults.map(({ rule, subject }) => ({ rule, subject })) }),
    networks: networks.networks,
    hosts: Object.fromEntries(hosts.valid.map(({ host }) => [host.name, host])),
    services: collectServices(files, settings, renderers),
    ...texts,
  }
  const strings = files.flatMap(({ value }) => collectStrings(value))
  const invalid = files.filter((file) => !hasNoErrors(file))
  const withLostTags = files.filter(
    ({ path, invalidKeys }) => hosts.unresolved.has(nameFromYamlPath(path)) || invalidKeys?.has('tags') === true,
  )
  const draft: LabDraft = {
    lab,
    addresses: hosts.valid.flatMap(({ addresses }) => addresses),
    gateways: hosts.valid.flatMap(({ gateways }) => gateways),
    routers: networks.routers,
    mentionedAddresses: new Set(strings.flatMap(extractAddresses)),
    mentionedRanges: strings.flatMap((text) => parseIpRange(text) ?? []),
    unresolved: {
      hosts: hosts.unresolved,
      networks: networks.unresolved,
      services: new Set(invalid.filter(({ kind }) => kind.defines === 'service').map(({ kind }) => kind.def)),
      tags: new Set(withLostTags.flatMap(listWrittenTags)),
      files: new Set(invalid.map(({ path }) => path)),
    },
  }
  return { draft, findings: [...networks.findings, ...hosts.findings, ...checkDestroyKeys(files)] }
}

/** The keys of lab.yaml that have no errors. */
export function readLabSettings(files: readonly DefinitionFile[]): Partial<RawLab> {
  return errorFreeEntries(files.find(({ kind }) => kind.defines === 'lab'))
}

function resolveManagement({ user = 'root', port: ports = [], network }: RawLab['management']): ManagementAccess {
  const [port = 22, ...otherPorts] = [ports].flat()
  return { user, port, ...(otherPorts.length > 0 && { otherPorts }), network }
}

function collectServices(
  files: readonly DefinitionFile[],
  settings: Partial<RawLab>,
  renderers: readonly Renderer[],
): Lab['services'] {
  const inLabFile = renderers.filter((each) => each.isDefinedInLabFile === true).map(({ service }) => service)
  const services = filterValues<unknown>(settings, (_, key) => inLabFile.includes(key))
  for (const file of files)
    if (file.kind.defines === 'service' && hasNoErrors(file)) services[file.kind.def] = file.value
  return sortKeysDeep(services as Lab['services'])
}

function collectStrings(value: unknown): readonly string[] {
  if (value !== null && typeof value === 'object') return Object.values(value).flatMap(collectStrings)
  return typeof value === 'string' ? [value] : []
}

function extractAddresses(text: string): readonly string[] {
  if (!/[.:]/.test(text)) return []
  return text.split(/[\s,-]+/).flatMap((word) => parseIpAddress(word)?.ip ?? [])
}
