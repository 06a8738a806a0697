/**
 * Generates synthetic labs of any size, to measure how quorate scales. The same options always give identical files.
 */
import type { LabSourceFile } from '../definition/read-sources.ts'

export interface SyntheticLabOptions {
  /** At least 3. */
  readonly hosts: number
  /**
   * 'cells': each cell has its own VPN. 'one-vpn': all hosts share one full-mesh VPN, and each cell keeps its own
   * quorum.
   */
  readonly shape: 'cells' | 'one-vpn'
  /**
   * The version of the lab to generate:
   * - 0: the original lab.
   * - 1: 12 files change on every host, which restarts a unit that is in no quorum.
   * - 2: like 1, and every host also restarts the VPN that its cell's quorum depends on.
   */
  readonly edition: 0 | 1 | 2
}

export interface SyntheticCell {
  readonly name: string
  readonly hosts: readonly string[]
}

/** The number of files that a change touches on each host. */
export const agentFileCount = 12
/** Realistic sizes for a Proxmox VE cluster. Each node is in exactly one cell. */
const cellSizes = [3, 5, 7, 9, 4, 6, 8]
const minCellSize = 3

/** Splits the hosts into cells of 3 to 9, cycling through the sizes. */
export function splitHostsIntoBenchmarkClusters(hosts: number): readonly SyntheticCell[] {
  if (!Number.isInteger(hosts) || hosts < minCellSize)
    throw new Error(`a lab of cells needs at least ${minCellSize} hosts, not ${hosts}`)
  const cells: SyntheticCell[] = []
  for (let first = 0; first < hosts;) {
    const size = nextCellSize(hosts - first, cellSizes[cells.length % cellSizes.length] ?? minCellSize)
    const names = Array.from({ length: size }, (_, index) => numberedName('h', first + index + 1))
    cells.push({ name: numberedName('c', cells.length + 1), hosts: names })
    first += size
  }
  return cells
}

/** Never leaves a remainder of one or two hosts. */
function nextCellSize(remaining: number, wanted: number): number {
  if (remaining <= 9) return remaining === wanted || remaining - wanted < minCellSize ? remaining : wanted
  return remaining - wanted < minCellSize ? wanted - minCellSize : wanted
}

/** Returns the files of a lab folder, in the form that `readDeploymentSources` returns. */
export function generateSyntheticLab({ hosts, shape, edition }: SyntheticLabOptions): readonly LabSourceFile[] {
  const cells = splitHostsIntoBenchmarkClusters(hosts)
  const vpns = shape === 'cells' ? cells : [{ name: 'mesh', hosts: cells.flatMap((cell) => cell.hosts) }]
  const vpnByHost = new Map(
    vpns.flatMap((vpn, index) => vpn.hosts.map((host, position) => [host, { vpn, index, position }] as const)),
  )
  const files: Record<string, string> = {
    'lab.yaml':
      'name: bench\ntitle: A made-up lab\nplatform: debian\nmanagement: { user: root, port: 22, network: public }\n',
    'networks.yaml': [
      'public: { title: Between the sites, carrier: physical, bridge: vmbr0 }',
      ...vpns.map(({ name }, index) => `${name}: { title: Inside, carrier: tinc, subnets: [${subnet(shape, index)}] }`),
      '',
    ].join('\n'),
    'services/tinc.yaml': [
      'over: public',
      'networks:',
      ...vpns.map(
        ({ name }, index) =>
          `  ${name}: { port: ${655 + index}${edition === 2 ? ', options: { PingInterval: 20 }' : ''} }`,
      ),
      '',
    ].join('\n'),
    'services/cells.yaml': `${cells.map((cell) => `${cell.name}: { network: ${shape === 'cells' ? cell.name : 'mesh'}, hosts: [${cell.hosts.join(', ')}] }`).join('\n')}\n`,
    ...agentFiles(edition),
  }
  for (const [number, host] of cells.flatMap((cell) => cell.hosts).entries()) {
    const at = vpnByHost.get(host)
    files[`nodes/${host}.yaml`] = [
      `title: Host ${number + 1}`,
      `id: ${number + 1}`,
      'addresses:',
      `  public: { port: eno1, address: 198.18.${Math.floor(number / 250)}.${(number % 250) + 2}/15, gateway: 198.19.255.254 }`,
      `  ${at?.vpn.name}: ${vpnAddress(shape, at?.index ?? 0, at?.position ?? 0)}`,
      '',
    ].join('\n')
  }
  return toSources(files)
}

/**
 * Returns the files of a lab whose nodes run only the dummy agent service. `addresses` is keyed by host, and `user` is
 * the SSH user.
 */
export function generateSingleServiceBenchmarkLab(
  addresses: Readonly<Record<string, string>>,
  user: string,
  edition: SyntheticLabOptions['edition'],
): readonly LabSourceFile[] {
  const nodes = Object.entries(addresses).map(([host, address], index) => [
    `nodes/${host}.yaml`,
    `title: Host ${index + 1}\nid: ${index + 1}\naddresses:\n  public: { port: eno1, address: ${address}/24 }\n`,
  ])
  return toSources({
    'lab.yaml': `name: bench\ntitle: A made-up lab\nplatform: debian\nmanagement: { user: ${user}, port: 22, network: public }\n`,
    'networks.yaml': 'public: { title: Loopback, carrier: physical, bridge: vmbr0 }\n',
    ...(Object.fromEntries(nodes) as Record<string, string>),
    ...agentFiles(edition),
  })
}

/** The definition and files of the dummy agent service. */
function agentFiles(edition: number): Readonly<Record<string, string>> {
  const files = Array.from({ length: agentFileCount }, (_, file) => customFile(file, edition))
  return Object.assign({ 'services/custom.yaml': customServiceYaml() }, ...files) as Record<string, string>
}

function toSources(files: Readonly<Record<string, string>>): readonly LabSourceFile[] {
  return Object.entries(files)
    .map(([path, text]) => ({ path, text }))
    .toSorted((a, b) => (a.path < b.path ? -1 : 1))
}

function customServiceYaml(): string {
  return [
    'agent:',
    '  title: Something outside any quorum',
    '  hosts: [nodes]',
    '  layer: monitoring',
    `  files: [${Array.from({ length: agentFileCount }, (_, file) => agentFilePath(file)).join(', ')}]`,
    '  onChange: [{ unit: agent.service, do: restart }]',
    '',
  ].join('\n')
}

function agentFilePath(file: number): string {
  return `/etc/agent/${String(file + 1).padStart(2, '0')}.conf`
}

/** Every third file is a template with host-specific content. The others are the same on all hosts. */
function customFile(file: number, edition: number): Readonly<Record<string, string>> {
  const lines = Array.from({ length: 40 }, (_, line) => `setting-${line} = ${file * 100 + line}`)
  const text = (heading: string) => `# ${heading}\n${lines.join('\n')}\nedition = ${edition}\n`
  if (file % 3 !== 0) return { [`files/nodes${agentFilePath(file)}`]: text('all') }
  return { [`files/nodes${agentFilePath(file)}.njk`]: text('{{ host.name }}') }
}

function subnet(shape: SyntheticLabOptions['shape'], index: number): string {
  return shape === 'cells' ? `10.${64 + Math.floor(index / 256)}.${index % 256}.0/24` : '10.64.0.0/16'
}

function vpnAddress(shape: SyntheticLabOptions['shape'], index: number, position: number): string {
  if (shape === 'cells') return `10.${64 + Math.floor(index / 256)}.${index % 256}.${position + 1}`
  return `10.64.${Math.floor(position / 250)}.${(position % 250) + 1}`
}

function numberedName(letter: string, number: number): string {
  return `${letter}${String(number).padStart(4, '0')}`
}
