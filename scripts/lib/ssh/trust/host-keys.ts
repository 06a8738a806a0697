/** Compares the keys that hosts present with the pinned ones. */
import pLimit from 'p-limit'
import { listSshRouteEndpoints, quorumDeviceSshRoute } from '../../bundle/ssh-route.ts'
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { formatKnownHostsEndpoint, type KnownHosts } from '../known-hosts.ts'
import type { SshKeyScanResult, HostKeyScanner } from '../key-scan.ts'
import { asFailure } from '../../failure.ts'
import type { HostKeyPin } from './known-hosts-file.ts'

export interface HostKeyComparison {
  readonly host: string
  /** All SSH endpoints of the host. */
  readonly endpoints: readonly SshEndpointHostKeys[]
  /** Keys that the host presents although they are revoked. */
  readonly revoked: readonly Buffer[]
}

export interface SshEndpointHostKeys {
  /** The endpoint's name in known_hosts. */
  readonly name: string
  readonly presented: readonly Buffer[]
  /** Why the endpoint did not respond, or null if it did. */
  readonly why: string | null
  /** The pinned keys, except revoked ones. */
  readonly pinned: readonly Buffer[]
}

/**
 * - pinned: every endpoint has a pinned key.
 * - new: some endpoints have none yet.
 * - changed: the host does not present a pinned key.
 * - away: the host is unreachable.
 */
export type HostKeyPinStatus = 'pinned' | 'new' | 'changed' | 'away'

const maxConcurrentScans = 32

type HostToPin = Pick<HostConfigBundle, 'host' | 'way'>

/** The lab's hosts, and the quorum device under its address if it is not one of them. */
export function listHostsToPin(rendering: LabRendering): PerHost<HostToPin> {
  const { hosts, quorumDevice: device } = rendering
  if (device === undefined) return hosts
  return { [device.host]: { host: device.host, way: quorumDeviceSshRoute(rendering, device) }, ...hosts }
}

/** Scans the hosts concurrently. An unreachable host is reported in the result instead of causing an error. */
export async function scanHostKeys(
  hosts: PerHost<HostToPin>,
  names: readonly string[],
  scan: HostKeyScanner,
): Promise<ReadonlyMap<string, readonly SshKeyScanResult[]>> {
  const limit = pLimit(maxConcurrentScans)
  const scanHost = async ({ host, way }: HostToPin): Promise<[string, readonly SshKeyScanResult[]]> => {
    try {
      return [host, await scan(host, way)]
    } catch (error) {
      const why = asFailure(error).failure.what
      return [host, listSshRouteEndpoints(way).map((endpoint) => ({ endpoint, keys: [], why }))]
    }
  }
  return new Map(await Promise.all(names.flatMap((name) => hosts[name] ?? []).map((host) => limit(scanHost, host))))
}

export function compareHostKeys(
  host: string,
  scans: readonly SshKeyScanResult[],
  known: KnownHosts,
): HostKeyComparison {
  const endpoints: SshEndpointHostKeys[] = []
  const revoked: Buffer[] = []
  for (const { endpoint, keys: presented, why } of scans) {
    const { keys, checkKey } = known.keysFor(endpoint.address, endpoint.port)
    const pinned = keys.filter((key) => checkKey(key) !== 'revoked')
    endpoints.push({ name: formatKnownHostsEndpoint(endpoint.address, endpoint.port), presented, why, pinned })
    revoked.push(...presented.filter((key) => checkKey(key) === 'revoked'))
  }
  return { host, endpoints, revoked }
}

/** The distinct keys that the host presents on any endpoint. */
export function listPresentedSshHostKeys({ endpoints }: Pick<HostKeyComparison, 'endpoints'>): readonly Buffer[] {
  const all = endpoints.flatMap(({ presented }) => presented)
  return all.filter((key, index) => all.findIndex((other) => other.equals(key)) === index)
}

/**
 * Returns the pins whose key the host no longer presents. The pins of an unreachable endpoint are compared with the
 * keys from the other endpoints.
 */
export function findOutdatedHostKeyPins(keys: HostKeyComparison): readonly HostKeyPin[] {
  const allPresented = listPresentedSshHostKeys(keys)
  if (allPresented.length === 0) return []
  return keys.endpoints.flatMap(({ name, presented, why, pinned }) =>
    pinned
      .filter((key) => !includesSshPublicKey(why === null ? presented : allPresented, key))
      .map((key) => ({ host: keys.host, endpointName: name, key })),
  )
}

export function classifyHostKeyPinStatus(keys: HostKeyComparison): HostKeyPinStatus {
  if (findOutdatedHostKeyPins(keys).length > 0) return 'changed'
  if (keys.endpoints.every(({ why }) => why !== null)) return 'away'
  return keys.endpoints.every(({ pinned }) => pinned.length > 0) ? 'pinned' : 'new'
}

export function includesSshPublicKey(keys: readonly Buffer[], key: Buffer): boolean {
  return keys.some((other) => other.equals(key))
}
