/** The example lab with thousands of added items of one kind. */
import { readLabSourceFiles, type LabSourceFile } from '../../scripts/lib/definition/read-sources.ts'

/** The number of items to add, by kind. */
export interface LargeLabAdditions {
  readonly guests?: number
  /** Guests with an address outside their network. */
  readonly strays?: number
  /** Custom files, deployed to every node. */
  readonly files?: number
  /** dnsmasq reservations. */
  readonly reservations?: number
  /** Firewall flows. */
  readonly flows?: number
  /** HAProxy backends, each with a route. */
  readonly backends?: number
  readonly secrets?: number
  /** Invalid entries in one list. */
  readonly mistakes?: number
  /** Edition 1 has different custom files and network settings. */
  readonly edition?: 0 | 1
}

const example = readLabSourceFiles('lab')

/** Returns the files of the lab's folder. The result is deterministic. */
export function largeLabSources({ edition = 0, ...more }: LargeLabAdditions): readonly LabSourceFile[] {
  const texts = new Map(example.map(({ path, text }) => [path, text]))
  const edit = (path: string, change: (text: string) => string) => texts.set(path, change(texts.get(path)!))
  const add = (path: string, count: number | undefined, line: (index: number) => string) =>
    edit(path, (text) => text + repeatLines(count, line))
  // Enlarges the subnets so that all added addresses fit.
  edit('networks.yaml', (text) =>
    text
      .replace('subnets: [10.0.1.0/24]', 'subnets: [10.0.0.0/16]')
      .replace('subnets: [10.0.0.0/24]', 'subnets: [10.99.0.0/24]')
      .replaceAll('mtu: 1400', `mtu: ${1400 - edition}`),
  )
  for (const node of ['pve1', 'pve2', 'pve3'])
    edit(`nodes/${node}.yaml`, (text) => text.replace('cluster: 10.0.0.', 'cluster: 10.99.0.'))
  for (const index of range(more.guests)) texts.set(`guests/app${index}.yaml`, guestYaml(index, '10.0'))
  for (const index of range(more.strays)) texts.set(`guests/app${index}.yaml`, guestYaml(index, '10.77'))
  add('services/dnsmasq.yaml', more.reservations, (index) => {
    const hex = index.toString(16).padStart(4, '0')
    return `  printer${index}: { mac: 'bc:24:12:00:${hex.slice(0, 2)}:${hex.slice(2)}', address: 10.0.${addressSuffix(100, index)} }`
  })
  add(
    'services/firewall.yaml',
    more.flows,
    (index) => `  flow${index}: { from: [services], to: [monitoring], tcp: [${10_000 + index}] }`,
  )
  const backend = (index: number) =>
    `  back${index}: { network: services, port: ${8000 + index}, servers: { monitor1: {}, monitor2: {} } }`
  const route = (index: number) => `      r${index}.example.lab: back${index}`
  edit('services/haproxy.yaml', (text) =>
    text
      .replace(/^backends:\n/m, (found) => found + repeatLines(more.backends, backend))
      .replace(/^ {4}routes:\n/m, (found) => found + repeatLines(more.backends, route)),
  )
  const paths = range(more.files).map((index) => `/etc/app/${index}.conf`)
  if (paths.length > 0)
    edit(
      'services/custom.yaml',
      (text) =>
        `${text}app: { title: Something else, hosts: [nodes], layer: monitoring, files: [${paths.join(', ')}] }\n`,
    )
  for (const path of paths) texts.set(`files/nodes${path}`, `# ${path}\nedition = ${edition}\n`)
  texts.set('secrets.yaml', `app:\n${repeatLines(more.secrets, encryptedSecretLine)}`)
  if (more.mistakes !== undefined)
    edit('guests/front2.yaml', (text) => text.replace(/services: .*/, `services: [${'1, '.repeat(more.mistakes!)}]`))
  return [...texts].map(([path, text]) => ({ path, text })).toSorted((a, b) => (a.path < b.path ? -1 : 1))
}

function guestYaml(index: number, network: string): string {
  return `title: Application ${index}
type: lxc
vmid: ${1000 + index}
node: pve${(index % 3) + 1}
tags: [apps]
work: apps
addresses:
  services: ${network}.${addressSuffix(16, index)}
`
}

function encryptedSecretLine(index: number): string {
  return `  password${index}: 'ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]'`
}

/** The last two octets of an IPv4 address. */
function addressSuffix(third: number, index: number): string {
  return `${third + Math.floor(index / 200)}.${(index % 200) + 10}`
}

function range(count = 0): readonly number[] {
  return Array.from({ length: count }, (_, index) => index)
}

function repeatLines(count: number | undefined, line: (index: number) => string): string {
  return range(count)
    .map((index) => `${line(index)}\n`)
    .join('')
}
