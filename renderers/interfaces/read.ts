/** Imports the network attachments of running hosts from /etc/network/interfaces. */
import {
  interfaceUsesDhcpMarker,
  normalizeIfupdownConfig,
  interfaceNotAutoStartedMarker,
  parseNetworkInterfacesFile,
  type IfupdownStanzaOption,
  type IfupdownStanza,
} from '../shared/formats/interfaces.ts'
import {
  listNodes,
  type ImportFact,
  type Json,
  type Lab,
  type InterfaceImportFact,
  type ImportReader,
  type ImportedService,
  type ImportRemark,
  type RunningHost,
  type PerHost,
} from '../renderer.ts'
import { netmaskToPrefixLength } from '../shared/network/subnet.ts'
import { mapValues, unlessEmpty } from '../shared/collections.ts'
import { interfaces } from './index.ts'
import type { InterfacesSettings } from './stanzas.ts'
import { canBeVlanAware, vlanAwareLines, type ExtraIfupdownOptions } from './extra-options.ts'

const path = '/etc/network/interfaces'

export const networkInterfacesImportReader: ImportReader = {
  paths: [path, '/etc/network/interfaces.d/*'],
  // Requires ifupdown2 to be installed already, because installing it on plain Debian would replace ifupdown.
  needs: ['/usr/share/ifupdown2/ifupdown2', '/etc/network/interfaces.d', '/sbin/dhclient'],
  facts: (hosts) => hosts.flatMap(readFacts),
  service: readService,
}

function readFacts(host: RunningHost): readonly ImportFact[] {
  const all = readStanzas(host).filter(({ kind }) => kind === 'iface')
  // An alias such as "eth0:1" is an additional address of eth0 (interfaces(5)).
  const byName = Map.groupBy(all, ({ words: [name = ''] }) => name.replace(/:.*$/, ''))
  const named = [...byName].filter(([name]) => name !== '')
  return named.map(([name, stanzas]) => {
    const first = stanzas.find(({ options }) => options.some(({ key }) => key === 'address')) ?? stanzas[0]!
    return { at: { host: host.name, path: first.path, line: first.line }, ...interfaceFact(name, stanzas) }
  })
}

function interfaceFact(name: string, stanzas: readonly SourcedStanza[]): InterfaceImportFact {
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
    ...(stanzas.some(({ words }) => words[1] === 'inet' && words[2] === 'dhcp') && { byDhcp: true }),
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
function stanzaAddresses({ options }: SourcedStanza): readonly string[] {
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
  const nodes = hosts.filter(({ name, files }) => files[path] !== undefined && lab.hosts[name]?.kind === 'node')
  const remarks = [...nodes.flatMap(unsupportedStanzaRemarks), ...nodes.flatMap(unsourcedFileRemarks)]
  if (nodes[0] === undefined) return { service: null, remarks }
  const names = nodes.length === listNodes(lab).length ? ['nodes'] : nodes.map(({ name }) => name)
  const generated = interfaces.settings({ ...lab, services: { interfaces: { hosts: names } } })
  const options: Record<string, ExtraIfupdownOptions> = {}
  for (const { name, files } of nodes) {
    const text = files[path]?.text ?? ''
    const settings = generated[name]
    const extra = settings ? extraLines(text, renderedText(name, settings)) : {}
    options[name] = mapValues(extra, (lines) => lines.filter((line) => !mayContainSecret(line)))
    for (const [link, lines] of Object.entries(extra)) {
      const message = `an option of ${link} was not imported, because it may contain a secret`
      if (lines.some(mayContainSecret)) remarks.push({ at: { host: name, path, line: 0 }, message })
    }
  }
  const imported = { ...lab, services: { interfaces: { hosts: names, options } } }
  const isEligible = (bridge: string) => nodes.every(({ name }) => canBeVlanAware(imported, name, bridge))
  const bridges = Object.keys(options[nodes[0].name] ?? {}).filter(isEligible)
  return { service: { hosts: names, ...extractVlanAwareBridges(options, bridges) }, remarks }
}

function unsupportedStanzaRemarks(host: RunningHost): readonly ImportRemark[] {
  return readStanzas(host).flatMap(({ kind, words, line, path: file }) => {
    if (['auto', 'allow-hotplug', 'allow-auto', 'source', 'source-directory'].includes(kind)) return []
    const at = { host: host.name, path: file, line }
    if (kind !== 'iface') return [{ at, message: `quorate does not support "${kind}" stanzas` }]
    const [name, family = '', method = ''] = words
    if (['static', 'manual', 'loopback'].includes(method) || (family === 'inet' && method === 'dhcp')) return []
    return [{ at, message: `quorate does not support the address method of ${name} ("${family} ${method}")` }]
  })
}

/** Reports files in interfaces.d that are not sourced now, because the rendered file sources the whole folder. */
function unsourcedFileRemarks(host: RunningHost): readonly ImportRemark[] {
  const sourced = new Set(readStanzas(host).map((stanza) => stanza.path))
  const message = `this file is not sourced now, but will be once quorate manages ${path}, so delete it first`
  return Object.entries(host.files)
    .filter(([file]) => file.startsWith(`${path}.d/`) && !sourced.has(file))
    .filter(([, { text }]) => parseNetworkInterfacesFile(text).length > 0)
    .map(([file]) => ({ at: { host: host.name, path: file, line: 0 }, message }))
}

function renderedText(host: string, settings: InterfacesSettings): string {
  const files = interfaces.parts(host, settings).flatMap((part) => part.files)
  return files.flatMap(({ text }) => text.filter((piece) => typeof piece === 'string')).join('')
}

/** Returns the lines that are in the host's file but not in the rendered one, keyed by interface. */
function extraLines(text: string, rendered: string): ExtraIfupdownOptions {
  const actual = normalizeIfupdownConfig(text)
  const generated = normalizeIfupdownConfig(rendered)
  if (actual === null || generated === null) return {}
  const entries: [string, string[]][] = []
  for (const [name, lines] of actual) {
    const extra = lines.filter((line) => generated.get(name)?.includes(line) !== true)
    if (extra.includes(interfaceNotAutoStartedMarker) || extra.includes(interfaceUsesDhcpMarker)) continue
    if (extra.length > 0 || !generated.has(name)) entries.push([name, extra.map(toProxmoxSpelling)])
  }
  return Object.fromEntries(entries)
}

/** ifupdown2 accepts "ovs-type", but Proxmox VE's own parser only knows "ovs_type" (pve-common, Network/Interfaces.pm). */
function toProxmoxSpelling(line: string): string {
  return line.replace(/^ovs-\S+/, (key) => key.replaceAll('-', '_'))
}

/** Each of `bridges` that has the lines of "vlanAware" on every node moves to that key. */
function extractVlanAwareBridges(all: PerHost<ExtraIfupdownOptions>, bridges: readonly string[]): Record<string, Json> {
  const hasLines = (lines: readonly string[] = []) => vlanAwareLines.every((line) => lines.includes(line))
  const vlanAware = bridges.filter((bridge) => Object.values(all).every((node) => hasLines(node[bridge])))
  const options: Record<string, ExtraIfupdownOptions> = {}
  for (const [node, byInterface] of Object.entries(all))
    for (const [name, lines] of Object.entries(byInterface)) {
      const others = lines.filter((line) => !vlanAwareLines.includes(line))
      const kept = vlanAware.includes(name) ? unlessEmpty(others) : lines
      if (kept !== undefined) options[node] = { ...options[node], [name]: kept }
    }
  return { ...(vlanAware.length > 0 && { vlanAware }), ...(Object.keys(options).length > 0 && { options }) }
}

export interface SourcedStanza extends IfupdownStanza {
  readonly path: string
}

/** The line that the Debian installer writes. */
const defaultSourceLine = 'source /etc/network/interfaces.d/*'

/** Expands "source" directives in place (interfaces(5)). */
function readStanzas({ files }: RunningHost): readonly SourcedStanza[] {
  const paths = Object.keys(files).toSorted()
  const read = (from: string, text: string, ancestors: readonly string[]): readonly SourcedStanza[] =>
    parseNetworkInterfacesFile(text).flatMap((stanza): readonly SourcedStanza[] => {
      const pattern = sourcePattern(stanza)
      if (pattern === null) return [{ ...stanza, path: from }]
      const matches = paths.filter((candidate) => pattern.test(candidate) && ![from, ...ancestors].includes(candidate))
      return matches.flatMap((candidate) => read(candidate, files[candidate]?.text ?? '', [from, ...ancestors]))
    })
  return read(path, files[path]?.text ?? defaultSourceLine, [])
}

/**
 * Returns a pattern for the files that a "source" or "source-directory" stanza includes, or null for other stanzas. A
 * directory includes only names made of letters, digits, "_" and "-".
 */
function sourcePattern({ kind, words: [target = ''] }: IfupdownStanza): RegExp | null {
  if (kind === 'source-directory') return new RegExp(`^${RegExp.escape(target.replace(/\/$/, ''))}/[A-Za-z0-9_-]+$`)
  if (kind !== 'source') return null
  const full = (target.startsWith('/') ? target : `/etc/network/${target}`).replaceAll(/\*+/g, '*')
  // Ignores a path with more than three wildcards, because it is unrealistic and matching it could take very long.
  if (full.split('*').length > 4) return /$^/
  const pattern = RegExp.escape(full).replaceAll(String.raw`\*`, '[^/]*')
  return new RegExp(`^${pattern.replaceAll(String.raw`\?`, '[^/]')}$`)
}
