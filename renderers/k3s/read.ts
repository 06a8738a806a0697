/** Reads a running k3s cluster into lab/services/k3s.yaml, if the lab can express everything in its config.yaml. */
import {
  reconcileObservedValues,
  type ImportConflict,
  type Json,
  type Lab,
  type ImportReader,
  type ImportedService,
  type RunningHost,
} from '../renderer.ts'
import {
  k3sAgentTokenPath,
  k3sAgentTokenSecretId,
  k3sRejoinConfigPath,
  k3sTokenPath,
  k3sTokenSecretId,
} from './config.ts'

const configPath = '/etc/rancher/k3s/config.yaml'
const units = ['k3s.service', 'k3s-agent.service']
const knownFlags =
  'advertise-address agent-token agent-token-file cluster-cidr cluster-init datastore-endpoint disable flannel-iface node-ip node-name server service-cidr tls-san token token-file'.split(
    ' ',
  )

type Flags = ReadonlyMap<string, readonly string[]>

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

function readService(hosts: readonly RunningHost[], lab: Lab, isLegal: (service: Json) => boolean): ImportedService {
  const members = hosts
    .filter(({ enabled }) => units.some((unit) => enabled.includes(unit)))
    .map((host) => ({
      ...host,
      at: { host: host.name, path: configPath, line: 0 },
      flags: parseFlags(host.files[configPath]?.text ?? ''),
    }))
  const remarks = members.flatMap((host) =>
    [unsupportedReason(host, host.flags) ?? []]
      .flat()
      .map((reason) => ({ at: host.at, message: `k3s was not imported, because ${reason}` })),
  )
  const servers = members
    .filter(({ enabled }) => enabled.includes('k3s.service'))
    .toSorted((a, b) => Number(a.flags.has('server')) - Number(b.flags.has('server')))
  const [first] = servers
  if (first === undefined || remarks.length > 0) return { service: null, remarks }
  const disagreements: ImportConflict[] = []
  const sharedFlag = (flag: string) =>
    reconcileObservedValues(
      `the k3s option ${flag}`,
      servers.map(({ at, flags }) => ({ at, value: flags.get(flag)?.join(',') || null })),
      disagreements,
    ) ?? undefined
  const nodeIp = first.flags.get('node-ip')?.[0]
  const network = Object.values(lab.hosts[first.name]?.addresses ?? {}).find(
    ({ addresses, gateways }, _index, { length }) =>
      nodeIp === undefined ? length === 1 || gateways.length > 0 : addresses.some(({ ip }) => ip === nodeIp),
  )?.network
  const agents = members.filter((host) => !servers.includes(host)).map(({ name }) => name)
  const definition = {
    network,
    servers: servers.map(({ name }) => name),
    agents: agents.length === 0 ? undefined : agents,
    agentToken: first.flags.has('agent-token') || first.flags.has('agent-token-file') ? true : undefined,
    api: Object.entries(lab.networks[network ?? '']?.virtual ?? {}).find(([, ips]) =>
      ips.some((ip) => first.flags.get('tls-san')?.includes(ip)),
    )?.[0],
    pods: sharedFlag('cluster-cidr'),
    services: sharedFlag('service-cidr'),
    podInterface: sharedFlag('flannel-iface'),
    datastore: sharedFlag('datastore-endpoint')?.split(','),
    disable: sharedFlag('disable')?.split(','),
  }
  const json = JSON.parse(JSON.stringify(definition)) as Json
  if (!isLegal(json))
    return {
      service: null,
      remarks: [{ at: first.at, message: 'k3s was not imported, because quorate does not support one of its values' }],
    }
  const readToken = (id: string, path: string, flag: string) => {
    const fromFile = first.files[path]?.text.trim()
    const [value, at] =
      fromFile === undefined ? [first.flags.get(flag)?.[0], first.at] : [fromFile, { ...first.at, path }]
    return value === undefined ? [] : [{ id, value, at }]
  }
  const secrets = [
    ...readToken(k3sTokenSecretId, k3sTokenPath, 'token'),
    ...(definition.agentToken === true ? readToken(k3sAgentTokenSecretId, k3sAgentTokenPath, 'agent-token') : []),
  ]
  return { service: json, disagreements, secrets }
}

function unsupportedReason({ name, files }: RunningHost, flags: Flags): string | null {
  const hasOptionsElsewhere = ([file, { text }]: readonly [string, { readonly text: string }]) =>
    (file.startsWith(`${configPath}.d/`) && file !== k3sRejoinConfigPath) ||
    (file.startsWith('/etc/systemd/system/k3s') && /^K3S_|^ExecStart=(?:.*\\\n)*.*--/m.test(text))
  if (Object.entries(files).some(hasOptionsElsewhere))
    return 'it has options in its unit or in config.yaml.d; move them to config.yaml'
  if ([...flags.keys()].some((flag) => !knownFlags.includes(flag)))
    return 'it uses options that quorate does not support'
  if (!['cluster-init', 'server', 'datastore-endpoint'].some((flag) => flags.has(flag)))
    return 'it stores its data in SQLite'
  // Only plain http:// datastore URLs without a user are imported, because other URLs contain passwords.
  if (flags.get('datastore-endpoint')?.some((url) => !/^http:\/\/[^@]*$/.test(url)) === true)
    return 'its datastore is not etcd over plain HTTP without credentials'
  return (flags.get('node-name')?.[0] ?? name) === name ? null : 'its node name differs from the hostname'
}

/**
 * Parses keys with a value or a list, from YAML or from JSON with one key per line. Anything else is returned as an
 * unknown key.
 */
function parseFlags(text: string): Flags {
  const flags = new Map<string, readonly string[]>()
  let key = '?'
  for (const line of text
    .replace(/^\uFEFF/, '')
    .replaceAll(/(^|\s)#.*|^---|^[{}]/gm, '')
    .split(/\r?\n/)) {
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
