/** Builds the stanzas of a node's /etc/network/interfaces. */
import type { Host, Lab } from '../renderer.ts'
import { dhcpLeaseCommentPrefix } from '../shared/formats/normalize-interfaces.ts'
import { ifupdownBondOptionLines, nodeNetworkBonds, type NetworkBondSettings } from './bonds.ts'
import {
  userDefinedIfupdownStanzas,
  extraIfupdownOptionsForNode,
  mergeIfupdownOptionLines,
  type ExtraIfupdownOptions,
} from './extra-options.ts'
import { nodeInterfacesForNetwork, type NodeNetworkInterface } from './node-link.ts'

export type NetworkInterfacesSettings = {
  readonly links: readonly NodeNetworkInterface[]
  /** Absent if there are no bonds. */
  readonly bonds?: readonly NetworkBondSettings[]
  /** The physical networks that this host is attached to through one of the links. */
  readonly networks: readonly string[]
  /** User-supplied option lines, keyed by interface. Absent if there are none. */
  readonly own?: ExtraIfupdownOptions
}

export function nodeInterfaceSettings(lab: Lab, host: Host): NetworkInterfacesSettings {
  const links = Object.values(host.addresses).flatMap((attachment) =>
    nodeInterfacesForNetwork(lab, host.name, attachment),
  )
  const networks = links.filter((link) => link.physical).map((link) => link.network)
  const bonds = nodeNetworkBonds(host)
  const own = extraIfupdownOptionsForNode(lab, host.name)
  return { links, networks, ...(bonds.length === 0 ? {} : { bonds }), ...(own === null ? {} : { own }) }
}

export function buildStanzas({ links, bonds = [], own = {} }: NetworkInterfacesSettings) {
  const generatedNames = [...bonds, ...links].map(({ name }) => name)
  return {
    bonds: bonds.map((bond) => ({
      ...bond,
      lines: mergeIfupdownOptionLines(ifupdownBondOptionLines(bond), own[bond.name]),
    })),
    links: links.map((link) => linkStanzas(link, bonds, own[link.name])),
    others: userDefinedIfupdownStanzas(own, generatedNames),
  }
}

/**
 * Builds the stanzas of one interface as the Proxmox web interface writes them, with bridge options only in the first
 * stanza.
 */
function linkStanzas(
  link: NodeNetworkInterface,
  bonds: readonly NetworkBondSettings[],
  extraLines: readonly string[] | undefined,
) {
  const options = [
    ...(link.bridge === null ? [] : bridgeLines(link.bridge)),
    ...(link.mtu === null ? [] : [`mtu ${link.mtu}`]),
  ]
  const addressLines = (family: 4 | 6) =>
    link.addresses
      .filter((address) => address.family === family)
      .map((address) => `address ${address.ip}/${address.prefix}`)
  const gatewayLines = (family: 4 | 6) =>
    link.gateways.filter((gateway) => gateway.includes(':') === (family === 6)).map((ip) => `gateway ${ip}`)
  const inet = [...addressLines(4), ...gatewayLines(4)]
  const families = [
    link.byDhcp === undefined
      ? { name: 'inet', method: 'static', lines: inet }
      : { name: 'inet', method: 'dhcp', lines: inet.map((line) => `${dhcpLeaseCommentPrefix}${line}`) },
    { name: 'inet6', method: 'static', lines: [...addressLines(6), ...gatewayLines(6)] },
  ].filter(({ lines }) => lines.length > 0)
  const rendered = families.length > 0 ? families : [{ name: 'inet', method: 'manual', lines: [] }]
  return {
    name: link.name,
    mtu: link.mtu,
    // A bond already has a stanza that lists its ports, and ifupdown2 merges all stanzas of an interface.
    ports: (link.bridge?.ports ?? []).filter((port) => link.mtu !== null || !bonds.some(({ name }) => name === port)),
    families: rendered.map((family, index) => ({
      ...family,
      lines: index === 0 ? mergeIfupdownOptionLines([...family.lines, ...options], extraLines) : family.lines,
    })),
  }
}

function bridgeLines(bridge: NonNullable<NodeNetworkInterface['bridge']>): readonly string[] {
  return [
    `bridge-ports ${bridge.ports.join(' ') || 'none'}`,
    'bridge-stp off',
    'bridge-fd 0',
    `bridge-ports-condone-regex ${bridge.condone}`,
    ...(bridge.hardwareAddress === null ? [] : [`hwaddress ${bridge.hardwareAddress}`]),
  ]
}
