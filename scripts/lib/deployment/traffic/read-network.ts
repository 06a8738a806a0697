/** Asks hosts for their sockets and addresses. */
import pLimit from 'p-limit'
import { FailureError } from '../../failure.ts'
import { allOf } from '../all-of.ts'
import type { Fields } from '../host/host-side.ts'
import type { Session } from '../host/session.ts'
import { atOnce } from '../state/survey.ts'
import { optionalOutput, requiredOutput, UnreadableError } from './command-output.ts'
import { parseAddresses, type InterfaceAddress } from './parse-addresses.ts'
import { parseSockets, type Sockets } from './parse-sockets.ts'
import { addressRange } from './ranges.ts'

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
  return askHosts(session, 'sockets', new Map(hosts.map((host) => [host, []])), parseNetwork)
}

/** Calls a read-only verb with each host's input. `parse` may throw an UnreadableError. */
export async function askHosts<T>(
  session: Session,
  verb: string,
  inputs: ReadonlyMap<string, readonly Fields[]>,
  parse: (records: readonly Fields[], host: string) => T,
): Promise<Answers<T>> {
  const limit = pLimit(atOnce)
  const answers = new Map<string, T>()
  const unreadable = new Map<string, string>()
  const ask = async (host: string, input: readonly Fields[]): Promise<void> => {
    try {
      const { records, refused } = await session.ask(host, verb, [], input, 30_000)
      if (refused === null) answers.set(host, parse(records, host))
      else unreadable.set(host, refused.text)
    } catch (error) {
      if (error instanceof UnreadableError) unreadable.set(host, error.message)
      else if (error instanceof FailureError && error.exit !== 5) unreadable.set(host, error.failure.what)
      else throw error
    }
  }
  await allOf([...inputs], ([host, input]) => limit(ask, host, input))
  return { answers: sortByHost(answers), unreadable: sortByHost(unreadable) }
}

function sortByHost<T>(map: ReadonlyMap<string, T>): ReadonlyMap<string, T> {
  return new Map([...map].toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

function parseNetwork(records: readonly Fields[]): HostNetwork {
  const [client = ''] = records.find(([kind]) => kind === 'client')?.[1]?.split(/[ %]/) ?? []
  const ceph = optionalOutput(records, 'ceph', 'reading /etc/pve/ceph.conf')
  return {
    ...parseSockets(requiredOutput(records, 'sockets', '"ss -Htuna"')),
    addresses: parseAddresses(records),
    deployer: addressRange(client) === null ? null : client,
    cephNetworks: ceph?.split(/[\s,=]+/).filter((word) => addressRange(word) !== null) ?? null,
  }
}
