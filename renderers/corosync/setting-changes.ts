/** Decides for each change of the cluster whether it can be reloaded or needs the administrator. */
import { isDeepStrictEqual } from 'node:util'
import { setDifference } from '../shared/model/lab-effect.ts'
import { inflect } from '../shared/words.ts'
import {
  manualReloadInstructions,
  fullRestartInstructions,
  type CorosyncRefusal,
  type CorosyncChange,
} from './refusal.ts'
import { refuseUnsafeLinkChange } from './link-change.ts'
import type { CorosyncSettings, CorosyncClusterSettings, CorosyncNode, QdeviceSettings } from './settings.ts'
import type { CorosyncService } from './schema.ts'
import { qdeviceCertutilCommand } from './parts.ts'

/**
 * Returns the reasons why `corosync-cfgtool -R` cannot take one host from its old to the new settings. Empty if a
 * reload is enough.
 */
export function findUnreloadableCorosyncChanges(change: CorosyncChange): readonly CorosyncRefusal[] {
  return [...Object.values(corosyncReloadChecksByKey), checkNodeIdChange].flatMap((check) => check(change) ?? [])
}

type ChangeCheck = (change: CorosyncChange) => CorosyncRefusal | null

/**
 * A running corosync reloads its timers (corosync 3.1.7, exec/cfg.c and totemconfig.c). Up to 3.1.9, the default ping
 * times adapt to a new token timeout only at the following reload (corosync issue 813).
 */
const reloadable: ChangeCheck = () => null

/**
 * For each key of services/corosync.yaml, checks whether a reload can apply a change. A test verifies that no key of
 * the schema is missing. A setting that a reload silently ignores needs a full cluster restart.
 */
export const corosyncReloadChecksByKey: Readonly<Record<keyof Required<CorosyncService>, ChangeCheck>> = {
  cluster({ old, next, isProxmox }) {
    const why = `the cluster name changes from "${old.cluster.name}" to "${next.cluster.name}", which requires a restart of corosync`
    return old.cluster.name === next.cluster.name ? null : { why, manual: fullRestartInstructions(isProxmox) }
  },
  crypto({ old, next, isProxmox }) {
    const why = 'encryption is turned on or off, and nodes with different settings cannot communicate'
    return old.cluster.crypto === next.cluster.crypto ? null : { why, manual: fullRestartInstructions(isProxmox) }
  },
  twoNode({ old, next, isProxmox }) {
    const why = 'two_node changes, which affects how many votes are needed for quorum'
    return old.cluster.twoNode === next.cluster.twoNode ? null : { why, manual: manualReloadInstructions(isProxmox) }
  },
  device: refuseUnsafeQdeviceChange,
  links: refuseUnsafeLinkChange,
  votes(change) {
    const names = changedNodeNames(change, ['votes'])
    const why = `the votes of ${names.join(', ')} change, which affects how quorum is calculated`
    return names.length === 0 ? null : { why, manual: manualReloadInstructions(change.isProxmox) }
  },
  token: reloadable,
  tokenCoefficient: reloadable,
  consensus: reloadable,
  retransmits: reloadable,
  pingInterval: reloadable,
  pingTimeout: reloadable,
}

/** Checked separately, because the ID is set in nodes/<node>.yaml and not in services/corosync.yaml. */
function checkNodeIdChange(change: CorosyncChange): CorosyncRefusal | null {
  const names = changedNodeNames(change, ['id', 'name'])
  const why = `the id or name of ${names.join(', ')} changes, which requires a restart of corosync`
  return names.length === 0 ? null : { why, manual: fullRestartInstructions(change.isProxmox) }
}

/** Returns the nodes that differ from the old node with the same name or ID. */
function changedNodeNames({ old, next }: CorosyncChange, keys: readonly (keyof CorosyncNode)[]): readonly string[] {
  const changed = next.cluster.nodes.filter((node) => {
    const matches = old.cluster.nodes.filter(({ name, id }) => name === node.name || id === node.id)
    return matches.some((previous) => keys.some((key) => node[key] !== previous[key]))
  })
  return changed.map(({ name }) => name)
}

/**
 * Refuses any change to the quorum device, and any change to the node list while a device exists. Returns null
 * otherwise. A deployment adds a new device itself before it plans the steps. To add or remove nodes, the
 * device is removed first and added back at an even node count (DOMAIN §2.4).
 */
function refuseUnsafeQdeviceChange({ old, next, isProxmox }: CorosyncChange): CorosyncRefusal | null {
  const from = old.cluster.device
  const to = next.cluster.device
  const hasSameNodes = isDeepStrictEqual(listNodeNames(old), listNodeNames(next))
  if (isDeepStrictEqual(from, to)) {
    if (to === null || hasSameNodes) return null
    const manual = `Remove the quorum device first (${removalInstructions(isProxmox)}), change the nodes, and add the device again once the number of nodes is even.`
    return { why: 'a node is added or removed while the cluster has a quorum device', manual }
  }
  const why = describeQdeviceChange(from, to)
  const steps = from === null ? [] : [removalInstructions(isProxmox)]
  if (to !== null) steps.push(setupInstructions(next.cluster, to, isProxmox))
  const manual = `With all nodes up: ${steps.join('; then ')}. Then run quorate deploy --apply, which detects the change and continues.`
  if (from !== null || !hasSameNodes) return { why, manual, restOfRollout: 'waits' }
  const intro = 'quorate deploy --apply adds it, if the run includes all nodes. You can also add it yourself.'
  return { why, manual: `${intro} ${manual}`, restOfRollout: 'goes-on', automatic: true }
}

function describeQdeviceChange(from: QdeviceSettings | null, to: QdeviceSettings | null): string {
  if (from === null) return `the quorum device ${to?.address} is added`
  if (to === null) return `the quorum device ${from.address} is removed`
  const both = [from, to].map((each) => `${each.address} (${each.algorithm}, ${each.votes} votes, tls ${each.tls})`)
  return `the quorum device changes: ${both.join(' → ')}`
}

function removalInstructions(isProxmox: boolean): string {
  return isProxmox
    ? 'on one node: pvecm qdevice remove'
    : `on every node: systemctl disable --now corosync-qdevice, remove device { … } from /etc/corosync/corosync.conf and increment config_version; then on one node: corosync-cfgtool -R`
}

function setupInstructions(cluster: CorosyncClusterSettings, device: QdeviceSettings, isProxmox: boolean): string {
  const install = `on ${device.address}: apt-get install corosync-qnetd; on every node: apt-get install corosync-qdevice`
  if (isProxmox) return `${install}; on one node: pvecm qdevice setup ${device.address}`
  const certificateStep = device.tls === 'off' ? '' : `; on one node: ${qdeviceCertutilCommand(cluster, device)}`
  return `${install}${certificateStep}; on every node: copy device { … } from the output of  quorate render  into /etc/corosync/corosync.conf and increment config_version; then on one node: corosync-cfgtool -R; then on every node: systemctl enable --now corosync-qdevice`
}

/**
 * Returns null if the membership change can be deployed. On Proxmox VE, the deployment adds or removes nodes with pvecm
 * before it writes corosync.conf (see `desiredProxmoxCluster`), and cannot do both in one change.
 */
export function refuseUnsafeNodeJoinOrLeave({ old, next, isProxmox }: CorosyncChange): CorosyncRefusal | null {
  const changes = describeNodeJoinsAndLeaves(old, next)
  if (changes.length === 0) return null
  const why = changes.join(' and ')
  if (!isDeepStrictEqual(old.cluster.numbers, next.cluster.numbers)) {
    const manual = 'Change the links in a separate commit and run quorate deploy --apply, then change the nodes.'
    return { why: `${why} while links are added or removed`, manual }
  }
  const manual =
    'Remove the old nodes first and run quorate deploy --apply, then add the new nodes in a separate commit.'
  return isProxmox && changes.length > 1 ? { why, manual } : null
}

/** Returns a phrase such as "pve4 joins the cluster" if nodes join, and another if nodes leave. */
export function describeNodeJoinsAndLeaves(old: CorosyncSettings, next: CorosyncSettings): readonly string[] {
  const join = setDifference(listNodeNames(next), listNodeNames(old))
  const leave = setDifference(listNodeNames(old), listNodeNames(next))
  const changes = Object.entries({ join, leave }).filter(([, names]) => names.length > 0)
  return changes.map(([verb, names]) => `${names.join(', ')} ${inflect(names, `${verb}s`, verb)} the cluster`)
}

function listNodeNames({ cluster }: CorosyncSettings): readonly string[] {
  return cluster.nodes.map(({ name }) => name)
}
