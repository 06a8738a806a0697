import { isDeepStrictEqual } from 'node:util'
import { quiet, type PerHost, type Transition } from '../renderer.ts'
import { keyChanges } from './key-change.ts'
import { loaded } from './loaded.ts'
import { comingAndGoing, membership } from './membership.ts'
import type { Refusal } from './refusal.ts'
import type { CorosyncSettings } from './settings.ts'

/** Rolling for the first deployment and for what corosync-cfgtool -R can change; everything else is for a person. */
export function transition(held: PerHost<CorosyncSettings>, after: PerHost<CorosyncSettings>): Transition {
  const before = withoutComing(held, after)
  const old = Object.values(before)[0]
  const now = Object.values(after)[0]
  if (now === undefined) {
    if (old === undefined) return { kind: 'rolling' }
    const manual = old.platform === 'proxmox' ? keep(Object.keys(before)) : dissolve
    return refuse({ why: 'corosync leaves the lab', manual })
  }
  if (old === undefined) return first(after)
  const apart = Object.keys(after).find((host) => !isDeepStrictEqual(after[host]?.cluster, now.cluster))
  if (apart !== undefined) {
    const why = `${apart} would keep another corosync.conf than the others`
    return refuse({ why, manual: 'Change all nodes in one run, without --only.' })
  }
  const isProxmox = Object.values({ ...before, ...after }).some(({ platform }) => platform === 'proxmox')
  // Some hosts may have the new one already: an earlier run did not get through.
  const replaced = replacedNodes(held, after)
  const others = withoutNodes(after, replaced)
  const refusals = Object.values(before).flatMap((each) =>
    [
      // The number of votes stays when a server is replaced, so a quorum device can stay too.
      ...keyChanges(each, each.cluster.device === null ? after : others, isProxmox),
      membership(each.cluster, now.cluster, isProxmox) ?? [],
    ].flat(),
  )
  const [refusal] = refusals.toSorted((a, b) => Number(a.byHand !== undefined) - Number(b.byHand !== undefined))
  if (refusal === undefined) {
    const moved = isProxmox ? comingAndGoing(old.cluster, now.cluster) : null
    return { kind: 'rolling', ...(moved === null ? {} : { first: `${moved} right before (pvecm)` }) }
  }
  const { why, byHand: rest } = refusal
  if (rest === undefined) return refuse(refusal)
  const isDeviceGone = old.cluster.device !== null && now.cluster.device === null
  const manual = isDeviceGone && replaced.length > 0 ? removeDeviceWithout(replaced) : refusal.manual
  return { kind: 'by-hand', why, manual, done: loaded(now.cluster, replaced), rest }
}

/**
 * A node of Proxmox VE that holds nothing comes to the cluster, whether the others know its name or not: a new server in the place of one that is gone has
 * joined with its own addresses by the time the file is written.
 */
function withoutComing(held: PerHost<CorosyncSettings>, after: PerHost<CorosyncSettings>): PerHost<CorosyncSettings> {
  return withoutNodes(held, comingNodes(held, after))
}

function comingNodes(held: PerHost<CorosyncSettings>, after: PerHost<CorosyncSettings>): readonly string[] {
  return Object.values(after).flatMap(({ node, platform }) =>
    platform === 'proxmox' && held[node] === undefined ? [node] : [],
  )
}

/** New servers in the place of nodes that the others already list. */
function replacedNodes(held: PerHost<CorosyncSettings>, after: PerHost<CorosyncSettings>): readonly string[] {
  const listed = Object.values(held).flatMap(({ cluster }) => cluster.nodes.map(({ name }) => name))
  return comingNodes(held, after).filter((node) => listed.includes(node))
}

function withoutNodes(settings: PerHost<CorosyncSettings>, names: readonly string[]): PerHost<CorosyncSettings> {
  if (names.length === 0) return settings
  const all = Object.entries(settings).map(([host, mine]) => {
    const nodes = mine.cluster.nodes.filter(({ name }) => !names.includes(name))
    return [host, { ...mine, cluster: { ...mine.cluster, nodes } }] as const
  })
  return Object.fromEntries(all)
}

/** pvecm refuses to remove the device while a node is offline. */
function removeDeviceWithout(dead: readonly string[]): string {
  const forget = dead.map((node) => `pvecm delnode ${node}; `).join('')
  return `Keep "device:" in services/corosync.yaml until the server is replaced. Or, on a running node: ${forget}pvecm qdevice remove. Then run the same command again.`
}

/** No corosync runs yet: the file alone tells nobody; the unit's own part starts it host by host. */
function first(after: PerHost<CorosyncSettings>): Transition {
  const nodes = Object.values(after)
  const names = nodes.map(({ node }) => node).join(', ')
  const isProxmox = nodes.some(({ platform }) => platform === 'proxmox')
  return {
    kind: 'rolling',
    effects: Object.fromEntries(Object.keys(after).map((host) => [host, { corosync: quiet }])),
    ...(isProxmox
      ? { first: `${names} become one cluster before corosync changes, if they are none yet (pvecm create, pvecm add)` }
      : {}),
  }
}

/** Without its cluster a node waits for a quorum at every boot, and starts no guest. */
function keep(nodes: readonly string[]): string {
  return `Nodes of Proxmox VE need their cluster whenever they start. Leave corosync.yaml in the lab; or let the nodes go as they are: quorate release ${nodes.toSorted().join(' ')}`
}

const dissolve =
  'Decide what becomes of what needs the quorum first. Then, on each node: systemctl disable --now corosync; and release the host: quorate release HOST.'

function refuse({ why, manual }: Refusal): Transition {
  return { kind: 'refuse', why, manual }
}
