/** Parses the virtual routers configured on running hosts (keepalived.conf(5)). */
import {
  findBracedConfigSections,
  parseBracedConfig,
  type BracedConfigStatement,
} from '../shared/formats/parse-braced-config.ts'
import type { RunningHost, HostFileLocation } from '../renderer.ts'
import { keepalivedConfPath } from './settings.ts'

export type KeepalivedBlock = readonly BracedConfigStatement[]

export interface ImportedVrrpInstance {
  readonly host: string
  /** The router's name, converted to a valid lab name. */
  readonly router: string
  /** The name in keepalived.conf. */
  readonly instanceName: string
  readonly statements: KeepalivedBlock
  /** The virtual IPs, without prefix length. */
  readonly addresses: readonly string[]
  readonly interface: string
  readonly at: HostFileLocation
}

/**
 * Instances that share a virtual IP form one router, whatever their names. Names are unreliable because every tutorial
 * uses "VI_1", so two pairs of hosts may each have one. Each router gets a unique name.
 */
export function matchVrrpInstancesToRouters(hosts: readonly RunningHost[]): readonly ImportedVrrpInstance[] {
  const groups: ImportedVrrpInstance[][] = []
  for (const instance of hosts.flatMap(readVrrpInstances)) {
    const group = groups.find((members) => members.some((other) => isSameRouter(other, instance)))
    if (group === undefined) groups.push([instance])
    else group.push(instance)
  }
  const names = new Set<string>()
  return groups.flatMap((members) => {
    const wanted = members[0]?.router ?? ''
    let name = wanted
    for (let number = 2; names.has(name); number++) name = `${wanted.slice(0, 28)}-${number}`
    names.add(name)
    return members.map((instance) => ({ ...instance, router: name }))
  })
}

/** On a single host, the IPv4 and IPv6 instances of a router are matched by name. */
function isSameRouter(instance: ImportedVrrpInstance, other: ImportedVrrpInstance): boolean {
  if (instance.host === other.host) return instance.router === other.router
  return instance.addresses.some((address) => other.addresses.includes(address))
}

/** An IPv6 instance named NAME_6 belongs to the router of the IPv4 instance NAME. */
export function readVrrpInstances(host: RunningHost): readonly ImportedVrrpInstance[] {
  const sections = findBracedConfigSections(parseKeepalivedConf(host), 'vrrp_instance')
  const names = sections.map(({ text }) => labRouterName(text))
  return sections.map(({ text, line, body }) => {
    const name = labRouterName(text)
    const base = name.replace(/_6$/, '')
    const vips = [...readVirtualAddresses(body), ...readVirtualAddresses(body, 'virtual_ipaddress_excluded')]
    return {
      host: host.name,
      instanceName: text.split(' ')[1] ?? name,
      router: names.includes(base) ? base : name,
      statements: body,
      addresses: vips.map((address) => address.split('/')[0] ?? ''),
      interface: findKeyword(body, 'interface')?.text ?? '',
      at: { host: host.name, path: keepalivedConfPath, line },
    }
  })
}

export function parseKeepalivedConf({ files }: RunningHost): KeepalivedBlock {
  return parseBracedConfig(files[keepalivedConfPath]?.text ?? '', /[#!]/)
}

/** Returns the addresses as they are written, with or without a prefix length. */
export function readVirtualAddresses(instance: KeepalivedBlock, section = 'virtual_ipaddress'): readonly string[] {
  const entries = findBracedConfigSections(instance, section).flatMap(({ body }) => body)
  return entries.map(({ text }) => text.split(' ')[0] ?? '')
}

/** Returns the text after a keyword and its line number, or undefined if the keyword does not appear. */
export function findKeyword(statements: KeepalivedBlock, keyword: string) {
  const found = statements.find(({ text, body }) => body === null && text.split(' ')[0] === keyword)
  return found === undefined ? undefined : { text: found.text.slice(keyword.length + 1), line: found.line }
}

function labRouterName(text: string): string {
  const name = (text.split(' ')[1] ?? '').toLowerCase().replaceAll(/[^a-z0-9_-]/g, '-')
  return /^[a-z]/.test(name) ? name.slice(0, 31) : `router-${name}`.slice(0, 31)
}
