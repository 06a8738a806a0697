/** Read-only queries about the connections that a firewall could cut off. */
import { callHostScriptVerb, type HostScriptVerbReply } from '../protocol/call.ts'
import type { Session } from '../session.ts'

/** The results of the commands that the host ran, each with a name. */
export type NamedCommandOutputs = HostScriptVerbReply<'pvefirewall'>['output']
export type HostSocketListReply = HostScriptVerbReply<'sockets'>

export function queryHostNetworkSockets(session: Session, host: string): Promise<HostSocketListReply> {
  return callHostScriptVerb(session, host, 'sockets', { timeoutMs: 30_000 })
}

/** Reads the configuration of Proxmox VE's own firewall for the cluster, this node and these guests. */
export async function queryPveFirewall(
  session: Session,
  node: string,
  vmids: readonly number[],
): Promise<NamedCommandOutputs> {
  const input = [['node', node], ...vmids.map((vmid) => ['guest', String(vmid)])]
  return (await callHostScriptVerb(session, node, 'pvefirewall', { input, timeoutMs: 30_000 })).output
}
