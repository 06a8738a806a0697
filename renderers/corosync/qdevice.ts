/**
 * The quorum device (QDevice): a corosync-qnetd outside the cluster that votes for one partition if the cluster splits.
 */
import type { Lab } from '../renderer.ts'
import type { CorosyncService } from './schema.ts'

/** The `device` key of lab/services/corosync.yaml. */
export type QdeviceDefinition = NonNullable<CorosyncService['device']>

/**
 * ffsplit: the device gives one vote to one half of an evenly split cluster.
 * lms (last man standing): the device gives the surviving nodes N - 1 votes, where N is the total of all nodes' votes.
 */
export type QdeviceAlgorithm = NonNullable<QdeviceDefinition['algorithm']>

export type QdeviceSettings = {
  /** A literal IP address. */
  readonly address: string
  /** The host name in the lab, or null if the device is not a lab host. */
  readonly host: string | null
  readonly network: string
  readonly algorithm: QdeviceAlgorithm
  readonly votes: number
  readonly tls: 'on' | 'off' | 'required'
}

/**
 * Fills in the address and the defaults. `nodeVotes` is the total of all nodes. The device gets one vote with ffsplit,
 * and otherwise one vote less than that total (corosync-qdevice(8)).
 */
export function resolveQdeviceSettings(
  lab: Lab,
  device: QdeviceDefinition | undefined,
  nodeVotes: number,
): QdeviceSettings | null {
  if (device === undefined) return null
  const algorithm = device.algorithm ?? 'ffsplit'
  const host = Object.hasOwn(lab.hosts, device.host) ? lab.hosts[device.host] : undefined
  return {
    address: host === undefined ? device.host : (host.addresses[device.network]?.addresses[0]?.ip ?? ''),
    host: host?.name ?? null,
    network: device.network,
    algorithm,
    votes: device.votes ?? (algorithm === 'ffsplit' ? 1 : Math.max(1, nodeVotes - 1)),
    tls: device.tls ?? 'on',
  }
}
