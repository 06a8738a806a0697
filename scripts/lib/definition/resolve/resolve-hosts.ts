/** Resolves the files in nodes/ and guests/ into hosts. */
import type { Host } from '../../../../renderers/shared/model/lab.ts'
import { hostLabPath } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { errorFinding, keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import { nameFromYamlPath } from '../file-kind.ts'
import { isValidDefinitionFile, validTopLevelEntries, type DefinitionFile } from '../definition-file.ts'
import { suggestValidName } from '../../../../renderers/shared/did-you-mean.ts'
import { resolveHost, type ResolvedHost, type HostDefaults, type RawHost } from './resolve-host.ts'
import type { ResolvedNetworks } from './resolve-networks.ts'
import { displayValue } from '../display-value.ts'

export interface ResolvedHosts {
  readonly valid: readonly ResolvedHost[]
  readonly unresolved: ReadonlySet<string>
  readonly findings: readonly Finding[]
}

/** Resolves every host that it can, and lists the others in `unresolved`. */
export function resolveHosts(
  files: readonly DefinitionFile[],
  defaults: HostDefaults,
  networks: ResolvedNetworks,
): ResolvedHosts {
  const findings: Finding[] = []
  const unresolved = new Set<string>()
  const valid: ResolvedHost[] = []
  for (const file of files.filter(({ kind }) => kind.of === 'node' || kind.of === 'guest')) {
    const identity = { name: nameFromYamlPath(file.path), kind: file.kind.of as Host['kind'] }
    const raw = salvageHost(file, valid.length)
    const resolved = raw && resolveHost(identity, raw, defaults, (name) => networks.networks[name] ?? null)
    const hostFindings = [
      ...hostNameErrors(identity),
      ...unknownNetworkErrors(identity, file.value, networks),
      ...(resolved?.findings ?? []),
    ]
    findings.push(...hostFindings)
    if (resolved === null || hostFindings.length > 0) unresolved.add(identity.name)
    else valid.push(resolved)
  }
  return { ...rejectDuplicateNames(valid, unresolved, findings), findings }
}

/**
 * Returns the valid parts of the file, or null if too little is left. A host with an invalid title or ID still has its
 * addresses, so the rest of the lab can be checked against it. Its substitute ID is negative, and such a lab is never
 * returned to callers.
 */
function salvageHost(file: DefinitionFile, index: number): RawHost | null {
  if (isValidDefinitionFile(file)) return file.value as RawHost
  const raw = Object.fromEntries(validTopLevelEntries(file)) as Partial<RawHost>
  const { addresses, node } = raw
  if (addresses === undefined) return null
  if (file.kind.of === 'node') return { id: -1 - index, ...raw, addresses }
  return node === undefined ? null : { type: 'lxc', vmid: -1 - index, ...raw, addresses, node }
}

/** Reported even if the host has other errors. */
function unknownNetworkErrors(
  identity: Pick<Host, 'name' | 'kind'>,
  value: unknown,
  networks: ResolvedNetworks,
): readonly Finding[] {
  const raw = (value as Partial<RawHost> | null | undefined)?.addresses
  if (raw === undefined || raw === null || typeof raw !== 'object') return []
  // An empty entry means that its keys are under-indented and only look like network names.
  if (Object.values<unknown>(raw).includes(null)) return []
  const names = Object.keys(raw).filter((name) => /^[a-z][a-z0-9_-]*$/.test(name))
  const isKnown = (name: string) => Object.hasOwn(networks.networks, name)
  const unknown = names.filter(
    (name) => !isKnown(name) && !(networks.unresolved === null || networks.unresolved.has(name)),
  )
  return unknown.toSorted().map((name) => {
    const help = suggestValidName(name, Object.keys(networks.networks), 'network in networks.yaml')
    return keyErrorFinding(
      'unknown-network',
      hostLabPath(identity, 'addresses', name),
      `there is no network ${displayValue(name)}`,
      help,
    )
  })
}

/** Host names follow RFC 1123, as in Proxmox VE. The names of built-in groups and "localhost" are reserved. */
function hostNameErrors(identity: Pick<Host, 'name' | 'kind'>): readonly Finding[] {
  const { name } = identity
  const at = hostLabPath(identity)
  if (!/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(name) || /^\d+$/.test(name)) {
    const message = `${displayValue(name)} is not a valid host name`
    const help = `rename the file, using at most 63 lower-case letters, digits and hyphens (not only digits)${suggestFileName(name)}`
    return [errorFinding('host-name', at, message, help)]
  }
  if (!['all', 'nodes', 'guests', 'localhost'].includes(name)) return []
  return [errorFinding('host-name', at, `"${name}" is reserved and cannot be used as a host name`, 'rename the file')]
}

function suggestFileName(name: string): string {
  const legal = name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^-+|-+$/g, '')
  return legal === '' || /^\d+$/.test(legal) ? '' : `, for example ${legal}.yaml`
}

function rejectDuplicateNames(
  hosts: readonly ResolvedHost[],
  unresolved: ReadonlySet<string>,
  findings: Finding[],
): Pick<ResolvedHosts, 'valid' | 'unresolved'> {
  const sorted = hosts.toSorted((a, b) => (a.host.name < b.host.name ? -1 : 1))
  const nodes = new Set(sorted.filter(({ host }) => host.kind === 'node').map(({ host }) => host.name))
  const valid = sorted.filter(({ host }) => {
    if (host.kind === 'node' || !nodes.has(host.name)) return true
    const message = `a node and a guest are both named "${host.name}"`
    findings.push(
      errorFinding(
        'host-name',
        hostLabPath(host),
        message,
        'rename one of the files, because host names must be unique',
      ),
    )
    return false
  })
  return { valid, unresolved }
}
