/** /etc/network/interfaces of running hosts → where they stand. */
import { byDhcp, interfacesForm, notAtBoot } from '../shared/formats/interfaces-form.ts'
import type { Fact, Json, Lab, LinkFact, Reader, ReadService, Remark, RunningHost } from '../renderer.ts'
import { prefixOfNetmask } from '../shared/network/subnet.ts'
import { interfaces, type InterfacesSettings } from './index.ts'
import { stanzasOn, type PlacedStanza } from './sourced.ts'
import { stanzasIn, type Option } from '../shared/formats/stanza.ts'

const path = '/etc/network/interfaces'

export const reader: Reader = {
  paths: [path, '/etc/network/interfaces.d/*'],
  // A plain Debian has ifupdown, which that would replace.
  needs: ['/usr/share/ifupdown2/ifupdown2', '/etc/network/interfaces.d', '/sbin/dhclient'],
  facts,
  service,
}

function facts(hosts: readonly RunningHost[]): readonly Fact[] {
  return hosts.flatMap((host) => {
    const stanzas = stanzasOn(host).filter(({ kind }) => kind === 'iface')
    const names = [...new Set(stanzas.map(nameOf))].filter((name) => name !== 'lo' && name !== '')
    return names.map((name) => {
      const own = stanzas.filter((stanza) => nameOf(stanza) === name)
      const first = own.find(({ options }) => options.some(({ key }) => key === 'address')) ?? own[0]
      return { at: { host: host.name, path: first?.path ?? path, line: first?.line ?? 0 }, ...linkOf(name, own) }
    })
  })
}

/** "eth0:1" is another address of eth0 (interfaces(5)). */
function nameOf({ words: [name = ''] }: PlacedStanza): string {
  return name.replace(/:.*$/, '')
}

function linkOf(name: string, stanzas: readonly PlacedStanza[]): LinkFact {
  const options = stanzas.flatMap((stanza) => stanza.options)
  const values = (key: string) => options.filter((option) => option.key === key).map(firstWord)
  const mtu = Number(values('mtu')[0] ?? Number.NaN)
  return {
    kind: 'link',
    interface: name,
    ports: portsOf(options),
    addresses: stanzas.flatMap(addressesOf),
    gateways: values('gateway'),
    mtu: Number.isInteger(mtu) ? mtu : null,
    ...(stanzas.some(({ words }) => words[1] === 'inet' && words[2] === 'dhcp') ? { byDhcp: true } : {}),
  }
}

/** Of a bridge of the kernel, or of Open vSwitch; null for any other interface. */
function portsOf(options: readonly Option[]): readonly string[] | null {
  const isSwitch = options.some(({ key, value }) => key === 'ovs-type' && value === 'OVSBridge')
  const ports = options.find(({ key }) => key === 'bridge-ports' || (isSwitch && key === 'ovs-ports'))?.value
  if (ports === undefined) return isSwitch ? [] : null
  return ports.split(' ').filter((port) => port !== 'none' && port !== '')
}

/** An address without a prefix is one by itself: `ip addr add` takes it so. */
function addressesOf({ options }: PlacedStanza): readonly string[] {
  const netmask = options.find(({ key }) => key === 'netmask')
  const prefix = netmask === undefined ? null : prefixOfNetmask(firstWord(netmask))
  return options
    .filter(({ key }) => key === 'address')
    .map(firstWord)
    .map((value) => (value.includes('/') ? value : `${value}/${prefix ?? (value.includes(':') ? 128 : 32)}`))
}

/** People write remarks behind a value, and the shell that gets it leaves them out. */
function firstWord({ value }: Option): string {
  return value.split(' ')[0] ?? ''
}

/** What the lab does not write by itself comes as lines of one's own; what it cannot write at all is told, and the file stays as it was found. */
function service(
  hosts: readonly RunningHost[],
  lab: Lab,
  _isLegal: (service: Json) => boolean,
  maySecret: (text: string) => boolean,
): ReadService {
  const own = hosts.filter(({ name, files }) => files[path] !== undefined && lab.hosts[name]?.kind === 'node')
  const remarks = own.flatMap((host) =>
    stanzasOn(host).flatMap((stanza): readonly Remark[] =>
      unknownIn(stanza).map(({ line, message }) => ({ at: { host: host.name, path: stanza.path, line }, message })),
    ),
  )
  const nodes = Object.values(lab.hosts).filter(({ kind }) => kind === 'node')
  const names = own.length === nodes.length ? ['nodes'] : own.map(({ name }) => name)
  const usual = own.length === 0 ? {} : interfaces.settings({ ...lab, services: { interfaces: { hosts: names } } })
  const options = own.flatMap(({ name, files }): readonly (readonly [string, Json])[] => {
    const text = files[path]?.text ?? ''
    const settings = usual[name]
    const lines = settings === undefined || maySecret(text) ? {} : besides(text, writtenText(name, settings))
    return Object.keys(lines).length === 0 ? [] : [[name, lines]]
  })
  const more = options.length === 0 ? {} : { options: Object.fromEntries(options) }
  return {
    service: own.length === 0 ? null : { hosts: names, ...more },
    remarks: [...remarks, ...own.flatMap(notSourced)],
  }
}

/** The lab's file has all of interfaces.d read. */
function notSourced(host: RunningHost): readonly Remark[] {
  const read = new Set(stanzasOn(host).map((stanza) => stanza.path))
  const others = Object.entries(host.files).filter(
    ([file, { text }]) => file.startsWith(`${path}.d/`) && !read.has(file) && stanzasIn(text).length > 0,
  )
  return others.map(([file]) => {
    const message =
      'no file there has this one read; once the lab writes /etc/network/interfaces it is: delete it before'
    return { at: { host: host.name, path: file, line: 0 }, message }
  })
}

function writtenText(host: string, settings: InterfacesSettings): string {
  const files = interfaces.parts(host, settings).flatMap((part) => part.files)
  return files.flatMap(({ text }) => text.filter((piece) => typeof piece === 'string')).join('')
}

/** By interface, the lines that only the host's own text has. */
function besides(text: string, written: string): Readonly<Record<string, readonly string[]>> {
  const [own, usual] = [interfacesForm(text), interfacesForm(written)]
  if (own === null || usual === null) return {}
  const found = [...own].flatMap(([name, lines]): readonly (readonly [string, readonly string[]])[] => {
    const more = lines.filter((line) => usual.get(name)?.includes(line) !== true)
    return more.includes(notAtBoot) || more.includes(byDhcp) || (more.length === 0 && usual.has(name))
      ? []
      : [[name, more.map(spelledForProxmox)]]
  })
  return Object.fromEntries(found)
}

/** ifupdown2 accepts "ovs-type", but Proxmox VE's own parser only knows "ovs_type" (pve-common, Network/Interfaces.pm). */
function spelledForProxmox(line: string): string {
  return line.replace(/^ovs-\S+/, (key) => key.replaceAll('-', '_'))
}

interface Unknown {
  readonly line: number
  readonly message: string
}

function unknownIn({ kind, words, line }: PlacedStanza): readonly Unknown[] {
  if (['auto', 'allow-hotplug', 'allow-auto', 'source', 'source-directory'].includes(kind)) return []
  const [name, family = '', method = ''] = words
  if (kind !== 'iface') return [{ line, message: `a lab has no setting for "${kind}"` }]
  const isKnown = ['static', 'manual', 'loopback'].includes(method) || (family === 'inet' && method === 'dhcp')
  if (!isKnown) return [{ line, message: `a lab has no word for how ${name} gets its address ("${family} ${method}")` }]
  return []
}
