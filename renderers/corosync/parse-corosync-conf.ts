/** Parses the corosync.conf of running hosts (corosync.conf(5)). */
import { parseBracedConfig, type BracedConfigStatement } from '../shared/formats/parse-braced-config.ts'
import type { RunningHost, HostFileLocation } from '../renderer.ts'
import { isIpAddress } from '../shared/network/subnet.ts'

export interface ParsedCorosyncConf {
  /** The file as a whole. */
  readonly at: HostFileLocation
  /** All entries, in file order. */
  readonly settings: readonly CorosyncConfEntry[]
  readonly nodes: readonly CorosyncConfNode[]
  /** The entries of each "interface" section. */
  readonly links: readonly (readonly CorosyncConfEntry[])[]
}

export interface CorosyncConfEntry {
  /** The dotted key in lower case, such as "totem.token" or "nodelist.node.name". */
  readonly key: string
  readonly value: string
  readonly at: HostFileLocation
}

export interface CorosyncConfNode {
  readonly name: string
  readonly id: number
  readonly votes: number
  readonly at: HostFileLocation
  readonly votesAt: HostFileLocation
  /** The node's address on each ring. */
  readonly rings: readonly { readonly number: number; readonly ip: string; readonly written: string }[]
}

/** The shared file of Proxmox VE comes first, because each node's local file is copied from it. */
export const corosyncConfPaths = ['/etc/pve/corosync.conf', '/etc/corosync/corosync.conf'] as const

export const ringAddressKey = /^nodelist\.node\.ring([0-7])_addr$/

/** Skips hosts that have no corosync.conf. */
export function parseCorosyncConfs(hosts: readonly RunningHost[]): readonly ParsedCorosyncConf[] {
  return hosts.flatMap(({ name: host, files }) => {
    const path = corosyncConfPaths.find((candidate) => files[candidate] !== undefined)
    if (path === undefined) return []
    const top = parseBracedConfig(files[path]?.text ?? '', /^\s*#/)
    const settings = flattenStatements(top, '', { host, path })
    const subsections = (section: string, name: string) =>
      top
        .filter(({ text }) => text.toLowerCase() === section)
        .flatMap(({ body }) => body ?? [])
        .filter(({ text, body }) => text.toLowerCase() === name && body !== null)
        .map(({ body }) => flattenStatements(body ?? [], `${section}.${name}.`, { host, path }))
    const ipByName = parseHostsFile(files['/etc/hosts']?.text ?? '')
    const nodes = subsections('nodelist', 'node').flatMap((node) => readNode(node, ipByName) ?? [])
    const at = { host, path: settings.length === 0 ? corosyncConfPaths[1] : path, line: 0 }
    return { at, settings, nodes, links: subsections('totem', 'interface') }
  })
}

export function findConfEntry(settings: readonly CorosyncConfEntry[], key: string): CorosyncConfEntry | undefined {
  // corosync uses the last occurrence of a key.
  return settings.findLast((setting) => setting.key === key)
}

function flattenStatements(
  statements: readonly BracedConfigStatement[],
  prefix: string,
  location: Omit<HostFileLocation, 'line'>,
): readonly CorosyncConfEntry[] {
  return statements.flatMap(({ text, line, body }) => {
    if (body !== null) return flattenStatements(body, `${prefix}${text.toLowerCase()}.`, location)
    const [, key = text, value = ''] = /^([^:]*?) ?: ?(.*)$/.exec(text) ?? []
    return [{ key: prefix + key.toLowerCase(), value, at: { ...location, line } }]
  })
}

/**
 * A node without a name is named after its first address. An address may be a host name, which is resolved through
 * /etc/hosts (corosync.conf(5)).
 */
function readNode(node: readonly CorosyncConfEntry[], ipByName: ReadonlyMap<string, string>): CorosyncConfNode | null {
  const id = findConfEntry(node, 'nodelist.node.nodeid')
  if (id === undefined || !/^\d+$/.test(id.value)) return null
  const addresses = node.filter(({ key }) => ringAddressKey.test(key))
  const rings = addresses.flatMap(({ key, value: written }) => {
    const ip = isIpAddress(written) ? written : ipByName.get(written.toLowerCase())
    return ip === undefined ? [] : { number: Number(ringAddressKey.exec(key)![1]), ip, written }
  })
  const name = findConfEntry(node, 'nodelist.node.name')?.value ?? addresses[0]?.value ?? `node ${id.value}`
  const votes = findConfEntry(node, 'nodelist.node.quorum_votes')
  return { name, id: Number(id.value), votes: Number(votes?.value ?? 1), at: id.at, votesAt: votes?.at ?? id.at, rings }
}

/** Maps each name in a hosts(5) file to its address. */
function parseHostsFile(text: string): ReadonlyMap<string, string> {
  const lines = text.split('\n').map((line) => line.replace(/#.*/, '').trim().split(/\s+/))
  // The first line that lists a name wins.
  const pairs = lines.flatMap(([ip = '', ...names]) =>
    isIpAddress(ip) ? names.map((name) => [name.toLowerCase(), ip] as const) : [],
  )
  return new Map(pairs.toReversed())
}
