/**
 * Generates synthetic labs of any size, to measure how quorate scales. The same options always give identical files.
 */
import type { LabSourceFile } from '../definition/read-sources.ts'
import { networkAttachmentId, serviceDefinition, serviceLabPath, type Renderer } from '../../../renderers/renderer.ts'
import { definePart, defineFile } from '../../../renderers/shared/model/defaults.ts'
import { layers, type Part } from '../../../renderers/shared/model/part.ts'
import { sortedEntries } from '../../../renderers/shared/collections.ts'
import type { Group } from '../../../renderers/shared/model/group.ts'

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

/** Returns the files of a lab folder, in the form that `readDeploymentSources` returns. */
export function generateSyntheticLab({ hosts, shape, edition }: SyntheticLabOptions): readonly LabSourceFile[] {
  const cells = splitIntoCells(hosts)
  const vpns = shape === 'cells' ? cells : [{ name: 'mesh', hosts: cells.flatMap((cell) => cell.hosts) }]
  const files = commonFiles('root', edition)
  let networks = 'public: { title: Between the sites, carrier: physical, bridge: vmbr0 }\n'
  let tinc = 'over: public\nnetworks:\n'
  let number = 0
  for (const [index, vpn] of vpns.entries()) {
    networks += `${vpn.name}: { title: Inside, carrier: tinc, subnets: [${subnet(shape, index)}] }\n`
    tinc += `  ${vpn.name}: { port: ${655 + index}${edition === 2 ? ', options: { PingInterval: 20 }' : ''} }\n`
    for (const [position, host] of vpn.hosts.entries()) {
      const address = `198.18.${Math.floor(number / 250)}.${(number % 250) + 2}/15`
      number += 1
      const node = nodeYaml(number, `address: ${address}, gateway: 198.19.255.254`)
      files[`nodes/${host}.yaml`] = `${node}  ${vpn.name}: ${vpnAddress(shape, index, position)}\n`
    }
  }
  const cellYaml = (cell: SyntheticCell) =>
    `${cell.name}: { network: ${shape === 'cells' ? cell.name : 'mesh'}, hosts: [${cell.hosts.join(', ')}] }\n`
  files['networks.yaml'] = networks
  files['services/tinc.yaml'] = tinc
  files['services/cells.yaml'] = cells.map(cellYaml).join('')
  return toSources(files)
}

/**
 * Returns the files of a lab whose nodes run only the dummy agent service. `addresses` is keyed by host, and `user` is
 * the SSH user.
 */
export function generateAgentLab(
  addresses: Readonly<Record<string, string>>,
  user: string,
  edition: SyntheticLabOptions['edition'],
): readonly LabSourceFile[] {
  const files = commonFiles(user, edition)
  files['networks.yaml'] = 'public: { title: Loopback, carrier: physical, bridge: vmbr0 }\n'
  for (const [index, [host, address]] of Object.entries(addresses).entries())
    files[`nodes/${host}.yaml`] = nodeYaml(index + 1, `address: ${address}/24`)
  return toSources(files)
}

/** Splits the hosts into cells of 3 to 9, cycling through the sizes. */
export function splitIntoCells(hosts: number): readonly SyntheticCell[] {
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

/** lab.yaml, and the definition and files of the dummy agent service. */
function commonFiles(user: string, edition: number): Record<string, string> {
  const paths = Array.from({ length: agentFileCount }, (_, n) => `/etc/agent/${String(n + 1).padStart(2, '0')}.conf`)
  const files: Record<string, string> = {
    'lab.yaml': `name: bench\ntitle: A made-up lab\nplatform: debian\nmanagement: { user: ${user}, port: 22, network: public }\n`,
    'services/custom.yaml': [
      'agent:',
      '  title: Something outside any quorum',
      '  hosts: [nodes]',
      '  layer: monitoring',
      `  files: [${paths.join(', ')}]`,
      '  onChange: [{ unit: agent.service, do: restart }]',
      '',
    ].join('\n'),
  }
  for (const [index, path] of paths.entries()) {
    const lines = Array.from({ length: 40 }, (_, line) => `setting-${line} = ${index * 100 + line}`)
    const text = (heading: string) => `# ${heading}\n${lines.join('\n')}\nedition = ${edition}\n`
    // Every third file is a template with host-specific content. The others are the same on all hosts.
    if (index % 3 === 0) files[`files/nodes${path}.njk`] = text('{{ host.name }}')
    else files[`files/nodes${path}`] = text('all')
  }
  return files
}

function nodeYaml(id: number, publicSettings: string): string {
  return `title: Host ${id}\nid: ${id}\naddresses:\n  public: { port: eno1, ${publicSettings} }\n`
}

function toSources(files: Readonly<Record<string, string>>): readonly LabSourceFile[] {
  return sortedEntries(files).map(([path, text]) => ({ path, text }))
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

type CellSettings = { readonly cell: string; readonly network: string; readonly hosts: readonly string[] }

type CellsService = Readonly<Record<string, { readonly network: string; readonly hosts: readonly string[] }>>

/**
 * Gives each cell its own quorum, because the corosync renderer supports only one cluster per lab. It provides what the
 * planner needs, and configures no real daemon.
 */
export const quorumCellsRenderer: Renderer<CellSettings> = {
  service: 'cells',
  version: 1,
  schema: {
    title: 'cells',
    description: 'The hosts that form a quorum, by cell.',
    type: 'object',
    additionalProperties: {
      type: 'object',
      description: 'One cell.',
      additionalProperties: false,
      required: ['network', 'hosts'],
      properties: {
        network: { title: 'Network', description: 'The network that carries the votes.', type: 'string' },
        hosts: {
          title: 'Hosts',
          description: 'The members of the cell.',
          type: 'array',
          items: { type: 'string', description: 'A host.' },
        },
      },
    },
  },
  problems: () => [],
  settings(lab) {
    const settings: Record<string, CellSettings> = {}
    for (const [cell, { network, hosts }] of Object.entries(serviceDefinition<CellsService>(lab, 'cells') ?? {}))
      for (const host of hosts) settings[host] = { cell, network, hosts }
    return settings
  },
  parts: (host, settings) => [cellPart(host, settings)],
  groups(all) {
    const byCell = new Map(Object.values(all).map((settings) => [settings.cell, settings]))
    return [...byCell.values()].map(quorumGroup)
  },
  transition: () => ({ kind: 'rolling' }),
}

function cellPart(host: string, { cell, hosts }: CellSettings): Part {
  const effect = { interrupts: [`cells.${cell}@${host}`], maxSeconds: 5 }
  const file = defineFile({
    path: '/etc/cells/members.conf',
    text: [`cell ${cell}\n${hosts.map((member) => `member ${member}\n`).join('')}`],
    from: [serviceLabPath('cells', cell)],
    onChange: { acts: [{ unit: 'cells.service', do: 'restart' }], ...effect },
  })
  return definePart({ id: 'cells', layer: layers.clusterMembership, files: [file], onRemove: { acts: [], ...effect } })
}

function quorumGroup({ cell, network, hosts }: CellSettings): Group {
  const id = `cells.${cell}`
  const members = hosts.map((host) => {
    const needs = [[networkAttachmentId(network, host)]]
    return { id: `${id}@${host}`, host, votes: 1, needs, provides: [], up: [] }
  })
  return { id, kind: 'quorum', minimum: Math.floor(hosts.length / 2) + 1, soakSeconds: 15, members, agree: [] }
}
