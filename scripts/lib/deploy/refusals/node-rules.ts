/** The changes to a node's network that are refused. A run and a review use these rules. Pure. */
import { isBridgeDefined, isBridgeGenerated } from '../../bundle/guests/guest-bridges.ts'
import type { GuestBridge, HostBundles, LabRendering } from '../../bundle/rendering.ts'
import { refused, type FailureError } from '../../failure.ts'
import { plannedFileText } from '../step-writes.ts'

/** The first of `bridges` that would go with its node's address. */
export function findRemovedBridge(
  before: HostBundles,
  after: HostBundles,
  bridges: readonly GuestBridge[],
): GuestBridge | undefined {
  return bridges.find((bridge) => isBridgeGenerated(before, bridge) && !isBridgeDefined(after, bridge))
}

export function removedBridgeError({ node, network, name, guest }: GuestBridge): FailureError {
  return refused('bridge-missing', node, {
    what: `removing the address of ${node} in "${network}" would remove the bridge ${name}, and disconnect ${guest}`,
    next: `keep the address in nodes/${node}.yaml, or remove "${network}" from the guests of ${node} in this commit and add it again in the next`,
  })
}

interface NodeAddressChange {
  readonly host: string
  /** By which the cluster knows the node. */
  readonly address: string
  readonly wanted: string
}

/** Null unless the node keeps `address`, while its new /etc/hosts resolves its name to another one. */
export function findNodeAddressChange(
  target: LabRendering,
  host: string,
  address: string | undefined,
): NodeAddressChange | null {
  const fileText = (path: string) => plannedFileText(target, host, path) ?? ''
  const wanted = resolveName(fileText('/etc/hosts'), host)
  if (address === undefined || wanted === undefined || wanted === address) return null

  const isRouted = target.hosts[host]?.way.addresses.includes(address) === true
  return isRouted || fileText('/etc/network/interfaces').includes(` ${address}/`) ? { host, address, wanted } : null
}

export function nodeAddressError(moved: readonly NodeAddressChange[]): FailureError {
  const describe = ({ host, address, wanted }: NodeAddressChange) =>
    `/etc/hosts would resolve ${host} to ${wanted}, but the cluster knows it as ${address}`
  return refused('node-identity-mismatch', moved.map(({ host }) => host).join(', '), {
    what: `${moved.map(describe).join('; ')}; the other nodes would not use the new address until after a reboot`,
    next: `in services/hosts.yaml, specify the network of the current addresses, or add --accept-outage ${moved.map(({ host }) => `address@${host}`).join(' ')} and then run "systemctl restart pve-cluster" on each node`,
  })
}

export function resolveName(hostsFile: string, name: string): string | undefined {
  const lines = hostsFile.split('\n').map((line) => line.split(/\s+/))
  return lines.find(([first = '#', ...names]) => !first.startsWith('#') && names.includes(name))?.[0]
}
