/** /etc/pve/.members, as pmxcfs 9.1.6 writes it (status.c). */
import type { Session } from '../host/session.ts'
import { lookAt } from '../state/inspect.ts'

export interface Members {
  /** The node's own host name. Empty if the file cannot be read. */
  readonly name: string
  readonly isQuorate: boolean
  readonly online: readonly string[]
  /** By node, the address at which the others reach it. */
  readonly addresses: ReadonlyMap<string, string>
}

const path = '/etc/pve/.members'

export async function readMembersFile(session: Session, node: string): Promise<string> {
  return (await lookAt(node, session, [], [path])).texts[path] ?? ''
}

/** A file that cannot be read has no quorum. */
export function parseMembers(text = ''): Members {
  try {
    const { nodename, cluster, nodelist } = JSON.parse(text) as {
      readonly nodename?: unknown
      readonly cluster?: { readonly quorate?: unknown }
      readonly nodelist?: Readonly<Record<string, { readonly online?: unknown; readonly ip?: unknown } | null>>
    }
    const name = typeof nodename === 'string' ? nodename : ''
    const online = Object.entries(nodelist ?? {}).flatMap(([each, node]) => (node?.online === 1 ? [each] : []))
    const ips = Object.entries(nodelist ?? {}).flatMap(([each, node]) =>
      typeof node?.ip === 'string' ? [[each, node.ip] as const] : [],
    )
    return { name, isQuorate: cluster?.quorate === 1, online, addresses: new Map(ips) }
  } catch {
    return { name: '', isQuorate: false, online: [], addresses: new Map() }
  }
}
