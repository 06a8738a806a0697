/** Queries hosts for their sockets and addresses. */
import pLimit from 'p-limit'
import { reasonOf } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { Session } from '../../hosts/session.ts'
import { maxConcurrentHosts } from '../../hosts/state/survey.ts'
import { queryHostNetworkSockets, type HostSocketListReply } from '../../hosts/client/inspection.ts'
import { HostRefusedCallError } from '../../hosts/call-errors.ts'
import { optionalCommandOutput, requiredCommandOutput, HostNetworkQueryError } from './command-output.ts'
import { parseInterfaceAddresses, type LiveInterfaceAddress } from './parse-addresses.ts'
import { parseSsSocketTable, type HostSocketTable } from './parse-sockets.ts'
import { parseIpOrSubnetAsRange } from './address-and-port-ranges.ts'
import { parseHostRoutes, type LiveHostRoute } from './parse-routes.ts'

export interface HostSocketsAndAddresses extends HostSocketTable {
  readonly addresses: readonly LiveInterfaceAddress[]
  readonly hostRoutes?: readonly LiveHostRoute[]
  /** The source address of this run's SSH connection. Null if the host does not know it. */
  readonly deployer: string | null
  /** The public and cluster networks in /etc/pve/ceph.conf; null if the host has no such file. */
  readonly cephNetworks: readonly string[] | null
}

export interface HostQueryResults<T> {
  readonly answers: ReadonlyMap<string, T>
  /** By host, the reason why there is no usable response. */
  readonly unreadable: ReadonlyMap<string, string>
}

export function readHostSocketsAndAddresses(
  session: Session,
  hosts: readonly string[],
): Promise<HostQueryResults<HostSocketsAndAddresses>> {
  return queryEachHost(hosts, async (host) => parseNetwork(await queryHostNetworkSockets(session, host)))
}

/** Runs `query` for each host, and collects the failures instead of throwing them. */
export async function queryEachHost<T>(
  hosts: readonly string[],
  query: (host: string) => Promise<T>,
): Promise<HostQueryResults<T>> {
  const limit = pLimit(maxConcurrentHosts)
  const answers = new Map<string, T>()
  const unreadable = new Map<string, string>()
  const queryHost = async (host: string): Promise<void> => {
    try {
      answers.set(host, await query(host))
    } catch (error) {
      if (error instanceof HostNetworkQueryError) unreadable.set(host, error.message)
      else if (error instanceof HostRefusedCallError) unreadable.set(host, error.detail)
      else unreadable.set(host, reasonOf(error))
    }
  }
  await mapConcurrently(hosts, (host) => limit(queryHost, host))
  return { answers: sortByHost(answers), unreadable: sortByHost(unreadable) }
}

function sortByHost<T>(map: ReadonlyMap<string, T>): ReadonlyMap<string, T> {
  return new Map([...map].toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

function parseNetwork({ output: outputs, client: { connection } }: HostSocketListReply): HostSocketsAndAddresses {
  const [client = ''] = connection?.split(/[ %]/) ?? []
  const ceph = optionalCommandOutput(outputs, 'ceph', 'reading /etc/pve/ceph.conf')
  return {
    ...parseSsSocketTable(requiredCommandOutput(outputs, 'sockets', '"ss -Htuna"')),
    addresses: parseInterfaceAddresses(outputs),
    hostRoutes: parseHostRoutes(optionalCommandOutput(outputs, 'routes', '"ip route show"') ?? ''),
    deployer: parseIpOrSubnetAsRange(client) === null ? null : client,
    cephNetworks: ceph?.split(/[\s,=]+/).filter((word) => parseIpOrSubnetAsRange(word) !== null) ?? null,
  }
}
