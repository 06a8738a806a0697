/** Imports the network attachments of running hosts from /etc/network/interfaces. */
import {
  interfaceUsesDhcpMarker,
  normalizeIfupdownConfig,
  interfaceNotAutoStartedMarker,
} from '../shared/formats/normalize-interfaces.ts'
import type {
  ImportFact,
  Json,
  Lab,
  InterfaceImportFact,
  ImportReader,
  ImportedService,
  ImportRemark,
  RunningHost,
} from '../renderer.ts'
import { netmaskToPrefixLength } from '../shared/network/subnet.ts'
import { parseNetworkInterfacesFile, type IfupdownStanzaOption } from '../shared/formats/parse-interfaces.ts'
import { unique } from '../shared/collections.ts'
import { interfaces } from './index.ts'
import type { NetworkInterfacesSettings } from './stanzas.ts'
import { canBeVlanAware } from './extra-options.ts'
import { extractVlanAwareBridges } from './vlan-aware.ts'
import { readHostIfupdownStanzas, type IfupdownStanzaWithFilePath } from './sourced-stanzas.ts'

const path = '/etc/network/interfaces'

export const networkInterfacesImportReader: ImportReader = {
  paths: [path, '/etc/network/interfaces.d/*'],
  // Requires ifupdown2 to be installed already, because installing it on plain Debian would replace ifupdown.
  needs: ['/usr/share/ifupdown2/ifupdown2', '/etc/network/interfaces.d', '/sbin/dhclient'],
  facts: readFacts,
  service: readService,
}

function readFacts(hosts: readonly RunningHost[]): readonly ImportFact[] {
  return hosts.flatMap((host) => {
    const stanzas = readHostIfupdownStanzas(host).filter(({ kind }) => kind === 'iface')
    const names = unique(stanzas.map(interfaceName)).filter((name) => name !== '')
    return names.map((name) => {
      const interfaceStanzas = stanzas.filter((stanza) => interfaceName(stanza) === name)
      const first =
        interfaceStanzas.find(({ options }) => options.some(({ key }) => key === 'address')) ?? interfaceStanzas[0]
      return {
        at: { host: host.name, path: first?.path ?? path, line: first?.line ?? 0 },
        ...interfaceFact(name, interfaceStanzas),
      }
    })
  })
}

/** An alias such as "eth0:1" is an additional address of eth0 (interfaces(5)). */
function interfaceName({ words: [name = ''] }: IfupdownStanzaWithFilePath): string {
  return name.replace(/:.*$/, '')
}

function interfaceFact(name: string, stanzas: readonly IfupdownStanzaWithFilePath[]): InterfaceImportFact {
  const options = stanzas.flatMap((stanza) => stanza.options)
  const values = (key: string) => options.filter((option) => option.key === key).map(firstWord)
  const mtu = Number(values('mtu')[0] ?? Number.NaN)
  const tag = /\btag=(\d+)/.exec(options.find(({ key }) => key === 'ovs-options')?.value ?? '')?.[1]
  const isSwitchPort = tag !== undefined && values('ovs-type').includes('OVSIntPort')
  return {
    kind: 'link',
    interface: name,
    ports: bridgePorts(options),
    ...(isSwitchPort && { vlanPort: `${values('ovs-bridge')[0]}.${tag}` }),
    addresses: stanzas.flatMap(stanzaAddresses),
    gateways: values('gateway'),
    mtu: Number.isInteger(mtu) ? mtu : null,
    ...(stanzas.some(({ words }) => words[1] === 'inet' && words[2] === 'dhcp') ? { byDhcp: true } : {}),
  }
}

/** Returns the ports of a Linux or Open vSwitch bridge, or null for any other interface. */
function bridgePorts(options: readonly IfupdownStanzaOption[]): readonly string[] | null {
  const isSwitch = options.some(({ key, value }) => key === 'ovs-type' && value === 'OVSBridge')
  const ports = options.find(({ key }) => key === 'bridge-ports' || (isSwitch && key === 'ovs-ports'))?.value
  if (ports === undefined) return isSwitch ? [] : null
  return ports.split(' ').filter((port) => port !== 'none' && port !== '')
}

/** An address without a prefix or netmask is a host address (/32 or /128), as in `ip addr add`. */
function stanzaAddresses({ options }: IfupdownStanzaWithFilePath): readonly string[] {
  const netmask = options.find(({ key }) => key === 'netmask')
  const prefix = netmask === undefined ? null : netmaskToPrefixLength(firstWord(netmask))
  return options
    .filter(({ key }) => key === 'address')
    .map(firstWord)
    .map((value) => (value.includes('/') ? value : `${value}/${prefix ?? (value.includes(':') ? 128 : 32)}`))
}

/** Drops a trailing comment after the value, as the shell that receives the value does. */
function firstWord({ value }: IfupdownStanzaOption): string {
  return value.split(' ')[0] ?? ''
}

/**
 * Imports lines that the renderer would not generate as extra options. If the lab cannot express something, the import
 * reports it and keeps the host's file unchanged.
 */
function readService(
  hosts: readonly RunningHost[],
  lab: Lab,
  _isValid: (service: Json) => boolean,
  mayContainSecret: (text: string) => boolean,
): ImportedService {
  const managedNodes = hosts.filter(({ name, files }) => files[path] !== undefined && lab.hosts[name]?.kind === 'node')
  const remarks = managedNodes.flatMap((host) =>
    readHostIfupdownStanzas(host).flatMap((stanza): readonly ImportRemark[] =>
      unsupportedLines(stanza).map(({ line, message }) => ({
        at: { host: host.name, path: stanza.path, line },
        message,
      })),
    ),
  )
  const nodes = Object.values(lab.hosts).filter(({ kind }) => kind === 'node')
  const names = managedNodes.length === nodes.length ? ['nodes'] : managedNodes.map(({ name }) => name)
  const generatedSettings =
    managedNodes.length === 0 ? {} : interfaces.settings({ ...lab, services: { interfaces: { hosts: names } } })
  const options = managedNodes.map(({ name, files }) => {
    const text = files[path]?.text ?? ''
    const settings = generatedSettings[name]
    const lines = settings === undefined || mayContainSecret(text) ? {} : extraLines(text, renderedText(name, settings))
    return [name, lines] as const
  })
  const found = { hosts: names, options: Object.fromEntries(options) }
  const bridges = Object.keys(options[0]?.[1] ?? {}).filter((bridge) =>
    managedNodes.every(({ name }) => canBeVlanAware({ ...lab, services: { interfaces: found } }, name, bridge)),
  )
  const extraOptions = extractVlanAwareBridges(found.options, bridges)
  return {
    service: managedNodes.length === 0 ? null : { hosts: names, ...extraOptions },
    remarks: [...remarks, ...managedNodes.flatMap(unsourcedFileRemarks)],
  }
}

/** Reports files in interfaces.d that are not sourced now, because the rendered file sources the whole folder. */
function unsourcedFileRemarks(host: RunningHost): readonly ImportRemark[] {
  const sourcedPaths = new Set(readHostIfupdownStanzas(host).map((stanza) => stanza.path))
  const others = Object.entries(host.files).filter(
    ([file, { text }]) =>
      file.startsWith(`${path}.d/`) && !sourcedPaths.has(file) && parseNetworkInterfacesFile(text).length > 0,
  )
  return others.map(([file]) => {
    const message =
      'this file is not sourced now, but will be once quorate manages /etc/network/interfaces, so delete it first'
    return { at: { host: host.name, path: file, line: 0 }, message }
  })
}

function renderedText(host: string, settings: NetworkInterfacesSettings): string {
  const files = interfaces.parts(host, settings).flatMap((part) => part.files)
  return files.flatMap(({ text }) => text.filter((piece) => typeof piece === 'string')).join('')
}

/** Returns the lines that are in the host's file but not in the rendered one, keyed by interface. */
function extraLines(text: string, rendered: string): Readonly<Record<string, readonly string[]>> {
  const [actual, generated] = [normalizeIfupdownConfig(text), normalizeIfupdownConfig(rendered)]
  if (actual === null || generated === null) return {}
  const entries = [...actual].flatMap(([name, lines]): readonly (readonly [string, readonly string[]])[] => {
    const extra = lines.filter((line) => generated.get(name)?.includes(line) !== true)
    return extra.includes(interfaceNotAutoStartedMarker) ||
      extra.includes(interfaceUsesDhcpMarker) ||
      (extra.length === 0 && generated.has(name))
      ? []
      : [[name, extra.map(toProxmoxSpelling)]]
  })
  return Object.fromEntries(entries)
}

/** ifupdown2 accepts "ovs-type", but Proxmox VE's own parser only knows "ovs_type" (pve-common, Network/Interfaces.pm). */
function toProxmoxSpelling(line: string): string {
  return line.replace(/^ovs-\S+/, (key) => key.replaceAll('-', '_'))
}

interface UnsupportedLine {
  readonly line: number
  readonly message: string
}

function unsupportedLines({ kind, words, line }: IfupdownStanzaWithFilePath): readonly UnsupportedLine[] {
  if (['auto', 'allow-hotplug', 'allow-auto', 'source', 'source-directory'].includes(kind)) return []
  const [name, family = '', method = ''] = words
  if (kind !== 'iface') return [{ line, message: `quorate does not support "${kind}" stanzas` }]
  const isSupported = ['static', 'manual', 'loopback'].includes(method) || (family === 'inet' && method === 'dhcp')
  if (!isSupported)
    return [{ line, message: `quorate does not support the address method of ${name} ("${family} ${method}")` }]
  return []
}
