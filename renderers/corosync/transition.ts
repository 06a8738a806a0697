/** Decides how a change of the cluster is rolled out, and how to tell that a manual step has been done. */
import { isDeepStrictEqual } from 'node:util'
import { noEffect, type PerHost, type RolloutTransition, type Probe } from '../renderer.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import { mapValues } from '../shared/collections.ts'
import {
  findUnreloadableCorosyncChanges,
  describeNodeJoinsAndLeaves,
  refuseUnsafeNodeJoinOrLeave,
} from './setting-changes.ts'
import type { CorosyncRefusal, CorosyncChange } from './refusal.ts'
import type { CorosyncSettings, CorosyncClusterSettings } from './settings.ts'

type SettingsByHost = PerHost<CorosyncSettings>

/**
 * Returns a rolling transition for the first deployment and for changes that `corosync-cfgtool -R` can apply. All other
 * changes are left to the administrator.
 */
export function corosyncRolloutStrategy(deployed: SettingsByHost, after: SettingsByHost): RolloutTransition {
  const { joining, replaced } = findNewServers(deployed, after)
  const before = withoutNodes(deployed, joining)
  const [old] = Object.values(before)
  const [next] = Object.values(after)
  if (old === undefined) return next === undefined ? { kind: 'rolling' } : firstDeployment(after)
  if (next === undefined) {
    const manual = old.platform === 'proxmox' ? keepClusterAdvice(Object.keys(before)) : dissolveClusterAdvice
    return { kind: 'refuse', why: 'corosync is removed from the lab', manual }
  }
  const divergentHost = Object.keys(after).find((host) => !isDeepStrictEqual(after[host]?.cluster, next.cluster))
  if (divergentHost !== undefined) {
    const why = `${divergentHost} would have a different corosync.conf from the other nodes`
    return { kind: 'refuse', why, manual: 'Deploy to all nodes in one run, without --only.' }
  }
  const isProxmox = Object.values({ ...before, ...after }).some(({ platform }) => platform === 'proxmox')
  // Some hosts may already have the new settings, if an earlier run was interrupted.
  const changes = Object.values(before).map((previous) => ({ old: previous, next, after, isProxmox }))
  const refusal = findRefusal(changes, withoutNodes(after, replaced))
  if (refusal === undefined) {
    const membership = isProxmox ? describeNodeJoinsAndLeaves(old, next) : []
    if (membership.length === 0) return { kind: 'rolling' }
    return { kind: 'rolling', first: `${membership.join(' and ')} just before corosync is changed (pvecm)` }
  }
  const { why, restOfRollout: rest, automatic } = refusal
  if (rest === undefined) return { kind: 'refuse', why, manual: refusal.manual }
  const isDeviceGone = old.cluster.device !== null && next.cluster.device === null
  const manual = isDeviceGone && replaced.length > 0 ? qdeviceRemovalInstructions(replaced) : refusal.manual
  const done = corosyncRuntimeConfigProbe(next.cluster, replaced)
  return { kind: 'by-hand', why, manual, done, rest, ...(automatic && { automatic }) }
}

/**
 * Treats a Proxmox VE node with nothing deployed as a joining node, even if the cluster already lists its name. Such a
 * node is a replacement server, and joins with its own addresses before corosync.conf is written.
 */
function findNewServers(deployed: SettingsByHost, after: SettingsByHost): Record<'joining' | 'replaced', string[]> {
  const joining = Object.values(after)
    .filter(({ node, platform }) => platform === 'proxmox' && deployed[node] === undefined)
    .map(({ node }) => node)
  const listed = Object.values(deployed).flatMap(({ cluster }) => cluster.nodes.map(({ name }) => name))
  return { joining, replaced: joining.filter((node) => listed.includes(node)) }
}

/** Returns the refusal that needs the most from the administrator. */
function findRefusal(changes: readonly CorosyncChange[], withoutReplaced: SettingsByHost): CorosyncRefusal | undefined {
  const refusals = changes.flatMap((change) => {
    // Replacing a server does not change the number of votes, so the quorum device can stay.
    const after = change.old.cluster.device === null ? change.after : withoutReplaced
    const unreloadable = findUnreloadableCorosyncChanges({ ...change, after, next: Object.values(after)[0]! })
    return unreloadable.concat(refuseUnsafeNodeJoinOrLeave(change) ?? [])
  })
  const rankByAutomation = ({ restOfRollout, automatic }: CorosyncRefusal) =>
    Number(restOfRollout !== undefined) + Number(automatic === true)
  return refusals.toSorted((a, b) => rankByAutomation(a) - rankByAutomation(b))[0]
}

function withoutNodes(all: SettingsByHost, names: readonly string[]): SettingsByHost {
  if (names.length === 0) return all
  return mapValues(all, (settings) => {
    const nodes = settings.cluster.nodes.filter(({ name }) => !names.includes(name))
    return { ...settings, cluster: { ...settings.cluster, nodes } }
  })
}

/** pvecm refuses to remove the quorum device while a node is offline. */
function qdeviceRemovalInstructions(offlineNodes: readonly string[]): string {
  const deleteCommands = offlineNodes.map((node) => `pvecm delnode ${node}; `).join('')
  return `Keep "device:" in services/corosync.yaml until the server is replaced. Or, on a running node: ${deleteCommands}pvecm qdevice remove. Then run the same command again.`
}

/**
 * In the first deployment corosync is not running yet, so writing the file triggers no reload. A later step starts
 * corosync host by host.
 */
function firstDeployment(after: SettingsByHost): RolloutTransition {
  const nodes = Object.values(after)
  const effects = mapValues(after, () => ({ corosync: noEffect }))
  if (nodes.every(({ platform }) => platform !== 'proxmox')) return { kind: 'rolling', effects }
  const names = nodes.map(({ node }) => node).join(', ')
  const first = `${names} form a cluster before corosync is configured, unless they already have (pvecm create, pvecm add)`
  return { kind: 'rolling', effects, first }
}

/** Without its cluster, a node waits for quorum at every boot and starts no guests. */
function keepClusterAdvice(nodes: readonly string[]): string {
  return `Proxmox VE nodes need their cluster at every boot. Keep corosync.yaml in the lab, or stop managing the nodes and leave them unchanged: quorate release ${nodes.toSorted().join(' ')} --apply`
}

const dissolveClusterAdvice =
  'First decide what to do with everything that depends on quorum. Then run systemctl disable --now corosync on each node, and release it: quorate release HOST --apply.'

/**
 * Checks that the running corosync has exactly these nodes (with IDs, votes and addresses) and this quorum device, or
 * none. corosync-cmapctl 3.1.7 prints one key per line, such as "nodelist.node.0.name (str) = pve1". The nodes in
 * `optional` may be missing.
 */
export function corosyncRuntimeConfigProbe(cluster: CorosyncClusterSettings, optional: readonly string[] = []): Probe {
  const { nodes, numbers, device } = cluster
  // The lookbehind anchors the pattern at the start of the output.
  const pattern = ['(?<![^])']
  const expectLine = (line: string) => pattern.push(`(?=[^]*^${line}$)`)
  const forbidLine = (start: string) => pattern.push(`(?![^]*^${start})`)
  for (const [index, { name, id, votes, addresses, written = addresses }] of nodes.entries()) {
    if (optional.includes(name)) continue
    const keyPrefix = String.raw`nodelist\.node\.\k<n${index}>`
    expectLine(String.raw`nodelist\.node\.(?<n${index}>\d+)\.name \(str\) = ${escapeRegExp(name)}`)
    expectLine(String.raw`${keyPrefix}\.nodeid \(u32\) = ${id}`)
    expectLine(String.raw`${keyPrefix}\.quorum_votes \(u32\) = ${votes}`)
    for (const [link, address] of written.entries())
      expectLine(String.raw`${keyPrefix}\.ring${numbers[link]}_addr \(str\) = ${escapeRegExp(address)}`)
  }
  const names = nodes.map(({ name }) => `${escapeRegExp(name)}$`).join('|')
  forbidLine(String.raw`nodelist\.node\.\d+\.name \(str\) = (?!${names})`)
  if (device === null) {
    forbidLine(String.raw`quorum\.device\.model `)
  } else {
    expectLine(String.raw`quorum\.device\.net\.host \(str\) = ${escapeRegExp(device.address)}`)
    expectLine(String.raw`quorum\.device\.net\.algorithm \(str\) = ${device.algorithm}`)
    expectLine(String.raw`quorum\.device\.votes \(u32\) = ${device.votes}`)
  }
  return defineProbe({
    title: 'corosync has the nodes and the quorum device of the definition',
    run: ['corosync-cmapctl', 'nodelist.', 'quorum.'],
    stdout: pattern.join(''),
    quote: String.raw`(?<=^nodelist\.node\.\d+\.(?:name|ring\d_addr) \(str\) = ).*|^quorum\.device\.(?:net\.host|net\.algorithm|votes) .*`,
  })
}

function escapeRegExp(text: string): string {
  return text.replaceAll(/[^A-Za-z0-9_:-]/g, String.raw`\$&`)
}
