/** Parses the corosync.conf of running hosts (corosync.conf(5)). */
import { parseBracedConfig, type BracedConfigStatement } from '../shared/formats/parse-braced-config.ts'
import type { RunningHost, HostFileLocation } from '../renderer.ts'

export interface CorosyncConfEntry {
  /** The dotted key in lower case, such as "totem.token" or "nodelist.node.name". */
  readonly key: string
  readonly value: string
  readonly at: HostFileLocation
}

export interface ParsedCorosyncConf {
  readonly host: string
  /** All entries, in file order. */
  readonly settings: readonly CorosyncConfEntry[]
  /** The entries of each "node" section. */
  readonly nodes: readonly (readonly CorosyncConfEntry[])[]
  /** The entries of each "interface" section. */
  readonly links: readonly (readonly CorosyncConfEntry[])[]
}

/** The shared file of Proxmox VE comes first, because each node's local file is copied from it. */
const confPaths = ['/etc/pve/corosync.conf', '/etc/corosync/corosync.conf']

export const corosyncConfPaths = confPaths

/** Skips hosts that have no corosync.conf. */
export function parseCorosyncConfs(hosts: readonly RunningHost[]): readonly ParsedCorosyncConf[] {
  return hosts.flatMap(({ name: host, files }) => {
    const path = confPaths.find((candidate) => files[candidate] !== undefined)
    if (path === undefined) return []
    const top = parseBracedConfig(files[path]?.text ?? '', /^\s*#/)
    const all = flattenStatements(top, '', { host, path })
    const subsections = (section: string, name: string) =>
      top
        .filter(({ text }) => text.toLowerCase() === section)
        .flatMap(({ body }) => body ?? [])
        .filter(({ text, body }) => text.toLowerCase() === name && body !== null)
        .map(({ body }) => flattenStatements(body ?? [], `${section}.${name}.`, { host, path }))
    return [{ host, settings: all, nodes: subsections('nodelist', 'node'), links: subsections('totem', 'interface') }]
  })
}

export function findCorosyncConfEntry(
  settings: readonly CorosyncConfEntry[],
  key: string,
): CorosyncConfEntry | undefined {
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
