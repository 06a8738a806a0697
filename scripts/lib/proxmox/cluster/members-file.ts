/** Reads and parses /etc/pve/.members, in the format of pmxcfs 9.1.6 (status.c). */
import type { Session } from '../../hosts/session.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'

export interface PmxcfsMembers {
  /** The node's own host name. Empty if the file cannot be parsed. */
  readonly name: string
  readonly isQuorate: boolean
  readonly online: readonly string[]
  /** By node, the address at which the other nodes reach it. */
  readonly addresses: ReadonlyMap<string, string>
}

const membersPath = '/etc/pve/.members'

export async function readPmxcfsMembersFile(session: Session, node: string): Promise<string> {
  return (await inspectFilesOnHost(node, session, [], [membersPath])).texts[membersPath] ?? ''
}

/** A file that cannot be parsed counts as not quorate. */
export function parsePmxcfsMembersFile(text = ''): PmxcfsMembers {
  try {
    const { nodename, cluster, nodelist } = JSON.parse(text) as {
      readonly nodename?: unknown
      readonly cluster?: { readonly quorate?: unknown }
      readonly nodelist?: Readonly<Record<string, { readonly online?: unknown; readonly ip?: unknown } | null>>
    }
    const name = typeof nodename === 'string' ? nodename : ''
    const online = Object.entries(nodelist ?? {}).flatMap(([host, node]) => (node?.online === 1 ? [host] : []))
    const ips = Object.entries(nodelist ?? {}).flatMap(([host, node]) =>
      typeof node?.ip === 'string' ? [[host, node.ip] as const] : [],
    )
    return { name, isQuorate: cluster?.quorate === 1, online, addresses: new Map(ips) }
  } catch {
    return { name: '', isQuorate: false, online: [], addresses: new Map() }
  }
}
