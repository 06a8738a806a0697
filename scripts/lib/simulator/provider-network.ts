/**
 * The network that a rented server is delivered with. It cannot be changed, and a host that leaves it becomes
 * unreachable.
 */
import { replaceDhcpWithStaticAddresses } from '../../../renderers/shared/formats/interfaces.ts'
import type { FileContent } from '../../../renderers/renderer.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'

export interface ProviderNetwork {
  /** Addresses include the prefix length, as in "198.51.100.11/24". */
  readonly addresses: readonly { readonly device: string; readonly address: string }[]
  readonly gateways: readonly string[]
  /** The ports that have a cable. Other ports have no link. */
  readonly ports: readonly string[]
}

interface Stanza {
  readonly device: string
  readonly lines: readonly (readonly [key: string, value: string])[]
}

/**
 * Reads a host's management addresses and their gateways from its rendered /etc/network/interfaces (interfaces(5)).
 * Falls back to the management addresses on eth0.
 */
export function deriveProviderNetwork(bundle: HostConfigBundle, rendering: LabRendering): ProviderNetwork {
  const managementAddresses = new Set(bundle.way.addresses)
  const isManagementAddress = (address: string) => managementAddresses.has(address.split('/')[0] ?? '')
  const all = parseStanzas(renderedInterfaces(bundle, rendering))
  const stanzas = all.filter(({ lines }) => optionValues(lines, 'address').some(isManagementAddress))
  if (stanzas.length === 0) return { addresses: bundle.way.addresses.map(defaultInterface), gateways: [], ports: [] }
  return {
    addresses: stanzas.flatMap(({ device, lines }) =>
      optionValues(lines, 'address')
        .filter(isManagementAddress)
        .map((address) => ({ device, address })),
    ),
    gateways: stanzas.flatMap(({ lines }) => optionValues(lines, 'gateway')),
    ports: stanzas
      .flatMap(({ lines }) => optionValues(lines, 'bridge-ports'))
      .flatMap((port) => physicalPorts(port, all)),
  }
}

/** For a bond, returns its member ports. */
function physicalPorts(port: string, stanzas: readonly Stanza[]): readonly string[] {
  const slaves = stanzas
    .filter(({ device }) => device === port)
    .flatMap(({ lines }) => optionValues(lines, 'bond-slaves'))
  return slaves.length > 0 ? slaves : [port]
}

function defaultInterface(address: string): { device: string; address: string } {
  return { device: 'eth0', address: `${address}/${address.includes(':') ? 64 : 24}` }
}

function renderedInterfaces(bundle: HostConfigBundle, rendering: LabRendering): string {
  const file = bundle.parts.flatMap((part) => part.files).find(({ path }) => path === '/etc/network/interfaces')
  const text: FileContent = file === undefined ? [] : (rendering.contents[file.content] ?? [])
  return replaceDhcpWithStaticAddresses(text.filter((piece) => typeof piece === 'string').join(''))
}

function parseStanzas(text: string): readonly Stanza[] {
  return text
    .split(/^(?=iface\s)/m)
    .filter((block) => block.startsWith('iface'))
    .map((block) => {
      const [head = '', ...lines] = block.split('\n')
      return { device: head.split(/\s+/)[1] ?? '', lines: lines.map(keyAndValue) }
    })
}

function keyAndValue(line: string): readonly [string, string] {
  const [key = '', value = ''] = line.trim().split(/\s+/)
  return [key, value]
}

function optionValues(lines: Stanza['lines'], key: string): readonly string[] {
  return lines.filter(([name]) => name === key).map(([, value]) => value)
}
