/**
 * Draws the lab for a terminal: the nodes side by side, the networks between them, and what is attached to each
 * network.
 */
import type { Host, Lab, Network } from '../../../../renderers/shared/model/lab.ts'

const columnWidth = 20
/** More nodes do not fit side by side, and are listed instead. */
const maxColumns = 5

/** Returns lines without colour or trailing spaces. For up to five nodes, each has at most 120 characters. */
export function labAsciiDiagram(lab: Lab): readonly string[] {
  const nodes = Object.values(lab.hosts).filter((host) => host.kind === 'node')
  // The nodes' addresses already show the management network, unless something else is attached to it.
  const isManagement = ({ name }: Network) => name === lab.management.network
  const networks = [
    ...Object.values(lab.networks).filter((network) => isManagement(network) && listAttached(lab, network).length > 0),
    ...Object.values(lab.networks).filter((network) => !isManagement(network)),
  ]
  const lines = [...nodeLines(lab, nodes), ...networks.flatMap((network) => networkLines(lab, network, nodes))]
  return lines.map((line) => line.trimEnd())
}

function nodeLines({ management }: Lab, nodes: readonly Host[]): string[] {
  const address = (node: Host) => firstAddress(node, management.network)
  if (nodes.length > maxColumns) return nodes.map((node) => `  ${node.name.padEnd(16)}${address(node)}`)
  return [nodes.map(({ name }) => centreText(name)).join(''), nodes.map((node) => centreText(address(node))).join('')]
}

function networkLines(lab: Lab, network: Network, nodes: readonly Host[]): string[] {
  const { name, subnets, carrier } = network
  const attachments = nodes.map(({ addresses }) => centreText(addresses[name] === undefined ? ' ' : '│'))
  const lines = nodes.length > maxColumns ? [] : [attachments.join('')]
  const title = ` ══ ${name} ${subnets.join(' ')}${carrier === 'physical' ? '' : `, over ${carrier}`} `
  lines.push(title.padEnd(Math.min(nodes.length, maxColumns) * columnWidth, '═'))
  const attached = listAttached(lab, network)
  if (attached.length > 0) lines.push(`     └─ ${attached.join(' · ')}`)
  return lines
}

function listAttached(lab: Lab, network: Network): readonly string[] {
  const guests = Object.values(lab.hosts).filter(
    (host) => host.kind === 'guest' && host.addresses[network.name] !== undefined,
  )
  return [
    ...network.router.map((address) => `router ${address} (virtual IP)`),
    ...Object.entries(network.virtual ?? {}).map(([name, ips]) => `${name} ${ips.join(' ')} (virtual IP)`),
    ...guests.map((guest) => `${guest.name} ${firstAddress(guest, network.name)} (on ${guest.guest?.node})`),
  ]
}

function firstAddress(host: Host, network: string): string {
  const attachment = host.addresses[network]
  return attachment === undefined ? '–' : (attachment.addresses[0]?.ip ?? 'by DHCP')
}

function centreText(text: string): string {
  const left = Math.max(0, Math.floor((columnWidth - text.length) / 2))
  return `${' '.repeat(left)}${text}`.padEnd(columnWidth)
}
