/** A k3s that runs already → lab/services/k3s.yaml, where its config.yaml says nothing that the lab cannot. */
import {
  agreed,
  type Disagreement,
  type Json,
  type Lab,
  type Reader,
  type ReadService,
  type RunningHost,
} from '../renderer.ts'
import { tokenFile, tokenSecret } from './config.ts'

const path = '/etc/rancher/k3s/config.yaml'
const units = ['k3s.service', 'k3s-agent.service']
const known =
  'advertise-address cluster-cidr cluster-init datastore-endpoint disable flannel-iface node-ip node-name server service-cidr tls-san token token-file'.split(
    ' ',
  )

type Flags = ReadonlyMap<string, readonly string[]>

export const reader: Reader = {
  paths: [
    path,
    `${path}.d/*`,
    tokenFile,
    ...units.flatMap((unit) => [`/etc/systemd/system/${unit}`, `/etc/systemd/system/${unit}.env`]),
  ],
  service,
}

function service(hosts: readonly RunningHost[], lab: Lab, isLegal: (service: Json) => boolean): ReadService {
  const all = hosts
    .filter(({ enabled }) => units.some((unit) => enabled.includes(unit)))
    .map((host) => ({ ...host, at: { host: host.name, path, line: 0 }, flags: flagsIn(host.files[path]?.text ?? '') }))
  const remarks = all.flatMap((host) =>
    [whyNot(host, host.flags) ?? []].flat().map((why) => ({ at: host.at, message: `k3s stays as it is: ${why}` })),
  )
  const servers = all
    .filter(({ enabled }) => enabled.includes('k3s.service'))
    .toSorted((a, b) => Number(a.flags.has('server')) - Number(b.flags.has('server')))
  const [first] = servers
  if (first === undefined || remarks.length > 0) return { service: null, remarks }
  const disagreements: Disagreement[] = []
  const common = (flag: string) =>
    agreed(
      `${flag} of k3s`,
      servers.map(({ at, flags }) => ({ at, value: flags.get(flag)?.join(',') || null })),
      disagreements,
    ) ?? undefined
  const own = first.flags.get('node-ip')?.[0]
  const network = Object.values(lab.hosts[first.name]?.addresses ?? {}).find(
    ({ addresses, gateways }, _index, { length }) =>
      own === undefined ? length === 1 || gateways.length > 0 : addresses.some(({ ip }) => ip === own),
  )?.network
  const agents = all.filter((host) => !servers.includes(host)).map(({ name }) => name)
  const said = {
    network,
    servers: servers.map(({ name }) => name),
    agents: agents.length === 0 ? undefined : agents,
    api: Object.entries(lab.networks[network ?? '']?.virtual ?? {}).find(([, ips]) =>
      ips.some((ip) => first.flags.get('tls-san')?.includes(ip)),
    )?.[0],
    pods: common('cluster-cidr'),
    services: common('service-cidr'),
    podInterface: common('flannel-iface'),
    datastore: common('datastore-endpoint')?.split(','),
    disable: common('disable')?.split(','),
  }
  const written = JSON.parse(JSON.stringify(said)) as Json
  if (!isLegal(written))
    return {
      service: null,
      remarks: [{ at: first.at, message: 'k3s stays as it is: the lab has no word for one of its values' }],
    }
  const inFile = first.files[tokenFile]?.text.trim()
  const [value, at] =
    inFile === undefined ? [first.flags.get('token')?.[0], first.at] : [inFile, { ...first.at, path: tokenFile }]
  return { service: written, disagreements, secrets: value === undefined ? [] : [{ id: tokenSecret, value, at }] }
}

function whyNot({ name, files }: RunningHost, flags: Flags): string | null {
  const isElsewhere = ([file, { text }]: readonly [string, { readonly text: string }]) =>
    file.startsWith(`${path}.d/`) ||
    (file.startsWith('/etc/systemd/system/k3s') && /^K3S_|^ExecStart=(?:.*\\\n)*.*--/m.test(text))
  if (Object.entries(files).some(isElsewhere))
    return 'it has options in its unit or in config.yaml.d; move them to config.yaml'
  if ([...flags.keys()].some((flag) => !known.includes(flag))) return 'it has options that the lab has no word for'
  if (!['cluster-init', 'server', 'datastore-endpoint'].some((flag) => flags.has(flag))) return 'its data are in SQLite'
  // Other addresses have passwords in them.
  if (flags.get('datastore-endpoint')?.some((url) => !/^http:\/\/[^@]*$/.test(url)) === true)
    return 'its datastore is no plain etcd'
  return (flags.get('node-name')?.[0] ?? name) === name ? null : 'its node has another name than the host'
}

/** Keys with a value or a list, in YAML or JSON with a key on each line. What is neither comes out as a key that nobody knows. */
function flagsIn(text: string): Flags {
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
    if (values.length > 0 || !known.includes(name ?? 'server')) flags.set(key, [...(flags.get(key) ?? []), ...values])
  }
  return flags
}
