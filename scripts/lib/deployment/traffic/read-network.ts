/** Asks hosts for their sockets and addresses. */
import pLimit from 'p-limit'
import { FailureError } from '../../failure.ts'
import { allOf } from '../all-of.ts'
import type { Session } from '../host/session.ts'
import { atOnce } from '../state/survey.ts'
import { optionalOutput, requiredOutput, UnreadableError } from './command-output.ts'
import { parseAddresses, type InterfaceAddress } from './parse-addresses.ts'
import { parseSockets, type Sockets } from './parse-sockets.ts'
import { addressRange } from './ranges.ts'
import { querySockets, type SocketsReply } from '../host/client/traffic.ts'
import { HostRefusal } from '../host/host-refusal.ts'

export interface HostNetwork extends Sockets {
  readonly addresses: readonly InterfaceAddress[]
  /** The address that this run's SSH connection comes from; null if the host does not know it. */
  readonly deployer: string | null
  /** The public and cluster networks in /etc/pve/ceph.conf; null if the host has no such file. */
  readonly cephNetworks: readonly string[] | null
}

export interface Answers<T> {
  readonly answers: ReadonlyMap<string, T>
  /** By host: why there is no usable answer. */
  readonly unreadable: ReadonlyMap<string, string>
}

export function readNetworks(session: Session, hosts: readonly string[]): Promise<Answers<HostNetwork>> {
  return askHosts(hosts, async (host) => parseNetwork(await querySockets(session, host)))
}

/** Runs `query` for each host, and collects the failures instead of throwing them. */
export async function askHosts<T>(hosts: readonly string[], query: (host: string) => Promise<T>): Promise<Answers<T>> {
  const limit = pLimit(atOnce)
  const answers = new Map<string, T>()
  const unreadable = new Map<string, string>()
  const ask = async (host: string): Promise<void> => {
    try {
      answers.set(host, await query(host))
    } catch (error) {
      if (error instanceof UnreadableError) unreadable.set(host, error.message)
      else if (error instanceof HostRefusal) unreadable.set(host, error.detail)
      else if (error instanceof FailureError && error.exit !== 5) unreadable.set(host, error.failure.what)
      else throw error
    }
  }
  await allOf(hosts, (host) => limit(ask, host))
  return { answers: sortByHost(answers), unreadable: sortByHost(unreadable) }
}

function sortByHost<T>(map: ReadonlyMap<string, T>): ReadonlyMap<string, T> {
  return new Map([...map].toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

function parseNetwork({ output: outputs, client: { connection } }: SocketsReply): HostNetwork {
  const [client = ''] = connection?.split(/[ %]/) ?? []
  const ceph = optionalOutput(outputs, 'ceph', 'reading /etc/pve/ceph.conf')
  return {
    ...parseSockets(requiredOutput(outputs, 'sockets', '"ss -Htuna"')),
    addresses: parseAddresses(outputs),
    deployer: addressRange(client) === null ? null : client,
    cephNetworks: ceph?.split(/[\s,=]+/).filter((word) => addressRange(word) !== null) ?? null,
  }
}
