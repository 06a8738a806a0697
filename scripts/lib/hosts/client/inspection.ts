/** Read-only queries about a host, its files, and the connections that a firewall could cut off. */
import type { Id } from '../../../../renderers/shared/model/lab.ts'
import { callVerb } from '../protocol/call.ts'
import type { VerbReply } from '../protocol/verbs.ts'
import type { Session } from '../session.ts'

export type HostStatusReply = VerbReply<'inspect'>
export type FileStatusReply = VerbReply<'look'>

export interface HostFileStatusQuery {
  /** Files whose hash, mode and owner are wanted. */
  readonly paths?: readonly string[]
  /** Files whose content is wanted. */
  readonly texts?: readonly string[]
  /** Paths that must exist. Those that do not are reported as missing. */
  readonly requiredPaths?: readonly string[]
  /** For each path in `requiredPaths`, the package that provides the path. The host reports whether apt knows that package. */
  readonly packages?: Readonly<Record<string, string>>
}

export interface HostStatusQuery extends HostFileStatusQuery {
  /** Files to read a serial number from. The number follows `prefix` in the file. */
  readonly serials?: readonly { readonly path: string; readonly prefix: string }[]
  /** Key pairs that are generated on the host. */
  readonly keys?: readonly Id[]
  /** VMIDs of guests that a deployment creates. */
  readonly guests?: readonly number[]
  /** The Proxmox package repository that the host should use. */
  readonly repository?: string
  /** Units for which the host reports what starts them at boot. */
  readonly units?: readonly string[]
  /** Accounts that should exist. */
  readonly accounts?: readonly string[]
  /** The folders that the lab describes. */
  readonly folders?: readonly { readonly path: string; readonly base: string }[]
}

const timeoutMs = 30_000

export function queryHostStatus(session: Session, host: string, query: HostStatusQuery): Promise<HostStatusReply> {
  return callVerb(session, host, 'inspect', { input: queryLines(query), timeoutMs })
}

export function queryFileStatus(session: Session, host: string, query: HostFileStatusQuery): Promise<FileStatusReply> {
  return callVerb(session, host, 'look', { input: queryLines(query), timeoutMs })
}

export function queryHaStatus(session: Session, host: string): Promise<VerbReply<'fencing'>> {
  // The host tries "ha-manager status" for 15 s, and then for 30 s.
  return callVerb(session, host, 'fencing', { timeoutMs: 2 * timeoutMs })
}

/** Returns each file as it is now (`live`) and as it was last deployed (`written`). Files above 64 KiB are left out. */
export function readLiveAndDeployedFiles(
  session: Session,
  host: string,
  files: readonly { readonly path: string; readonly withContent: boolean }[],
): Promise<VerbReply<'show'>> {
  const input = files.map(({ path, withContent }) => [withContent ? 'path' : 'access', path])
  return callVerb(session, host, 'show', { input, timeoutMs })
}

function queryLines(query: HostStatusQuery): readonly (readonly string[])[] {
  const { paths = [], texts = [], requiredPaths = [], packages = {} } = query
  const { serials = [], keys = [], units = [], guests = [], accounts = [], repository } = query
  return [
    ...paths.map((path) => ['path', path]),
    ...texts.map((path) => ['text', path]),
    ...requiredPaths.map((path) => ['need', path, ...(packages[path] === undefined ? [] : [packages[path]])]),
    ...serials.map(({ path, prefix }) => ['serial', path, prefix]),
    ...keys.map((id) => ['key', id]),
    ...units.map((unit) => ['unit', unit]),
    ...accounts.map((user) => ['account', user]),
    ...(query.folders ?? []).map(({ path, base }) => ['folder', path, base]),
    ...guests.map((vmid) => ['guest', String(vmid)]),
    ...(repository === undefined ? [] : [['repository', repository]]),
  ]
}

/** The results of the commands that the host ran, each with a name. */
export type NamedCommandOutputs = VerbReply<'pvefirewall'>['output']
export type HostSocketListReply = VerbReply<'sockets'>

export function queryHostNetworkSockets(session: Session, host: string): Promise<HostSocketListReply> {
  return callVerb(session, host, 'sockets', { timeoutMs })
}

/** Reads the configuration of Proxmox VE's own firewall for the cluster, this node and these guests. */
export async function queryPveFirewall(
  session: Session,
  node: string,
  vmids: readonly number[],
): Promise<NamedCommandOutputs> {
  const input = [['node', node], ...vmids.map((vmid) => ['guest', String(vmid)])]
  return (await callVerb(session, node, 'pvefirewall', { input, timeoutMs })).output
}
