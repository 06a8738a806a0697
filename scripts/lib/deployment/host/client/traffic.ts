/** Read-only queries about the connections that a firewall could cut off. */
import { call, type VerbReply } from '../protocol/call.ts'
import type { Session } from '../session.ts'

/** The results of the commands that the host ran, each with a name. */
export type NamedOutputs = VerbReply<'pvefirewall'>['output']
export type SocketsReply = VerbReply<'sockets'>

export function querySockets(session: Session, host: string): Promise<SocketsReply> {
  return call(session, host, 'sockets', { timeoutMs: 30_000 })
}

/** Reads the configuration of Proxmox VE's own firewall for the cluster, this node and these guests. */
export async function queryPveFirewall(
  session: Session,
  node: string,
  vmids: readonly number[],
): Promise<NamedOutputs> {
  const input = [['node', node], ...vmids.map((vmid) => ['guest', String(vmid)])]
  return (await call(session, node, 'pvefirewall', { input, timeoutMs: 30_000 })).output
}
