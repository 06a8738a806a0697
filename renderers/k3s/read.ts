/** Reads a running k3s cluster into lab/services/k3s.yaml, if the lab can express everything in its config.yaml. */
import {
  reconcileObservedValues,
  type Finding,
  type ImportConflict,
  type Json,
  type Lab,
  type ImportReader,
  type ImportedService,
  type RunningHost,
  type Id,
} from '../renderer.ts'
import type { HostFileLocation, ImportRemark, ImportedSecret } from '../shared/model/import-reader.ts'
import { omitUndefined, unlessEmpty } from '../shared/collections.ts'
import {
  k3sAgentTokenPath,
  k3sAgentTokenSecretId,
  k3sFlannelConfigPath,
  k3sRejoinConfigPath,
  k3sTokenPath,
  k3sTokenSecretId,
} from './parts.ts'

const configPath = '/etc/rancher/k3s/config.yaml'
const units = ['k3s.service', 'k3s-agent.service']
const knownFlags = `advertise-address agent-token agent-token-file cluster-cidr cluster-init datastore-endpoint disable
  flannel-iface node-ip node-name server service-cidr tls-san token token-file`.split(/\s+/)

type Flags = ReadonlyMap<string, readonly string[]>
type RunningMember = RunningHost & { readonly at: HostFileLocation; readonly flags: Flags }

export const k3sImportReader: ImportReader = {
  paths: [
    configPath,
    `${configPath}.d/*`,
    k3sTokenPath,
    k3sAgentTokenPath,
    ...units.flatMap((unit) => [`/etc/systemd/system/${unit}`, `/etc/systemd/system/${unit}.env`]),
  ],
  service: readService,
}

function readService(
  hosts: readonly RunningHost[],
  lab: Lab,
  _isValid: unknown,
  _mayContainSecret: unknown,
  listSchemaErrors: (service: Json) => readonly Finding[],
): ImportedService {
  const members: RunningMember[] = []
  const remarks: ImportRemark[] = []
  for (const host of hosts.filter(({ enabled }) => units.some((unit) => enabled.includes(unit)))) {
    const at = { host: host.name, path: configPath, line: 0 }
    const flags = parseFlags(host.files[configPath]?.text ?? '')
    const reason = unsupportedReason(host, flags)
    if (reason === null) members.push({ ...host, at, flags })
    else remarks.push({ at, message: `k3s was not imported, because ${reason}` })
  }
  const servers = members
    .filter(({ enabled }) => enabled.includes('k3s.service'))
    .toSorted((a, b) => Number(a.flags.has('server')) - Number(b.flags.has('server')))
  const [first] = servers
  if (first === undefined || remarks.length > 0) return { service: null, remarks }
  const disagreements: ImportConflict[] = []
  const sharedFlag = (flag: string) => {
    const observed = servers.map(({ at, flags }) => ({ at, value: flags.get(flag)?.join(',') || null }))
    return reconcileObservedValues(`the k3s option ${flag}`, observed, disagreements) ?? undefined
  }
  const network = findNetwork(lab, first)
  const virtual = Object.entries(lab.networks[network ?? '']?.virtual ?? {})
  const agents = unlessEmpty(members.filter((host) => !servers.includes(host)).map(({ name }) => name))
  const hasAgentToken = first.flags.has('agent-token') || first.flags.has('agent-token-file')
  const service = omitUndefined({
    network,
    servers: servers.map(({ name }) => name),
    agents,
    agentToken: hasAgentToken || agents !== undefined ? hasAgentToken : undefined,
    api: virtual.find(([, ips]) => ips.some((ip) => first.flags.get('tls-san')?.includes(ip)))?.[0],
    pods: sharedFlag('cluster-cidr'),
    services: sharedFlag('service-cidr'),
    podInterface: sharedFlag('flannel-iface'),
    datastore: sharedFlag('datastore-endpoint')?.split(','),
    disable: sharedFlag('disable')?.split(','),
  })
  // Without one of its values, the lab would describe another cluster.
  const [error] = listSchemaErrors(service)
  if (error !== undefined) {
    const message = `k3s was not imported, because the lab rejects its "${error.at.path[0] ?? 'network'}": ${error.message}`
    return { service: null, remarks: [{ at: first.at, message }] }
  }
  const secrets = readToken(first, k3sTokenSecretId, k3sTokenPath, 'token')
  if (hasAgentToken) secrets.push(...readToken(first, k3sAgentTokenSecretId, k3sAgentTokenPath, 'agent-token'))
  return { service, disagreements, secrets }
}

function findNetwork(lab: Lab, { name, flags }: RunningMember): string | undefined {
  const all = Object.values(lab.hosts[name]?.addresses ?? {})
  const nodeIp = flags.get('node-ip')?.[0]
  if (nodeIp === undefined) return all.find(({ gateways }) => all.length === 1 || gateways.length > 0)?.network
  return all.find(({ addresses }) => addresses.some(({ ip }) => ip === nodeIp))?.network
}

function readToken({ files, flags, at }: RunningMember, id: Id, path: string, flag: string): ImportedSecret[] {
  if (files[path] !== undefined) return [{ id, value: files[path].text.trim(), at: { ...at, path } }]
  const value = flags.get(flag)?.[0]
  return value === undefined ? [] : [{ id, value, at }]
}

function unsupportedReason({ name, files }: RunningHost, flags: Flags): string | null {
  const hasOptionsElsewhere = ([file, { text }]: readonly [string, { readonly text: string }]) =>
    (file.startsWith(`${configPath}.d/`) && ![k3sRejoinConfigPath, k3sFlannelConfigPath].includes(file)) ||
    (file.startsWith('/etc/systemd/system/k3s') && /^K3S_|^ExecStart=(?:.*\\\n)*.*--/m.test(text))
  if (Object.entries(files).some(hasOptionsElsewhere))
    return 'it has options in its unit or in config.yaml.d; move them to config.yaml'
  const unknown = [...flags.keys()].filter((flag) => !knownFlags.includes(flag))
  if (unknown.length > 0) return `it uses options that quorate does not support (${unknown.join(', ')})`
  if (!['cluster-init', 'server', 'datastore-endpoint'].some((flag) => flags.has(flag)))
    return 'it stores its data in SQLite'
  // Only plain http:// datastore URLs without a user are imported, because other URLs contain passwords.
  if (flags.get('datastore-endpoint')?.some((url) => !/^http:\/\/[^@]*$/.test(url)) === true)
    return 'its datastore is not etcd over plain HTTP without credentials'
  const nodeName = flags.get('node-name')?.[0] ?? name
  return nodeName.toLowerCase() === name.toLowerCase() ? null : 'its node name differs from the hostname'
}

/**
 * Parses keys with a value or a list, from YAML or from JSON with one key per line. Anything else is returned as an
 * unknown key.
 */
function parseFlags(text: string): Flags {
  const flags = new Map<string, readonly string[]>()
  let key = '?'
  const body = text.replace(/^\uFEFF/, '').replaceAll(/(^|\s)#.*|^---|^[{}]/gm, '')
  for (const line of body.split(/\r?\n/)) {
    const [, name, rest = line.replace(/^\s*- /, '')] = /^\s*"?([\w+-]+)"?:(?:\s|$)(.*)/.exec(line) ?? []
    key = name ?? key
    const values = rest
      .split(',')
      .map((value) => value.replaceAll(/^[\s["']+|[\s\]"']+$/g, ''))
      .filter((value) => value !== '' && value !== 'false')
    if (values.length > 0 || !knownFlags.includes(name ?? 'server'))
      flags.set(key, [...(flags.get(key) ?? []), ...values])
  }
  return flags
}
