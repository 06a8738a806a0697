/** The place of a node that is gone for good, and the server that is to take it. Pure. */
import { refusedRun } from '../../failure.ts'
import type { Facts } from '../state/facts.ts'
import { parseMembers } from './members-file.ts'

export interface Vacancy {
  readonly node: string
  /** The members that are there, which have a quorum. */
  readonly living: readonly string[]
  /** taken: they still count on the old server. free: they do not. joined: the new one is a member. */
  readonly place: 'taken' | 'free' | 'joined'
}

export interface Seen {
  readonly facts: ReadonlyMap<string, Facts>
  /** By host, the text of /etc/pve/.members. */
  readonly members: ReadonlyMap<string, string>
  /** Whether a new server has come for this node before. */
  readonly isMarked: boolean
}

/** Throws a FailureError, before anything is touched, where the server cannot take the place, or somebody is in it. */
export function vacancyOf(node: string, { facts, members, isMarked }: Seen): Vacancy {
  const pve = facts.get(node)?.pve ?? null
  if (pve === null) {
    const next = `install Proxmox VE there, with the host name ${node}, and run again`
    throw refusedRun('host-unsupported', `the server in the place of ${node} has no Proxmox VE`, node, next)
  }
  const inside = [...facts.values()].filter((each) => each.host !== node && (each.pve?.cluster ?? null) !== null)
  const living = inside.map(({ host }) => host)
  const names = living.join(', ')
  if (living.length === 0)
    throw refusedRun(
      'cluster-mismatch',
      'no other node is in a cluster',
      node,
      'quorate deploy --apply makes one of all nodes',
    )
  if (new Set(inside.map((each) => each.pve?.cluster)).size > 1)
    throw refusedRun(
      'cluster-mismatch',
      `${names} are in different clusters`,
      names,
      'keep one cluster, and install the nodes of the other one anew',
    )
  const views = living.map((host) => parseMembers(members.get(host)))
  if (!views.every(({ isQuorate }) => isQuorate))
    throw refusedRun(
      'cluster-not-quorate',
      `${names} ${living.length === 1 ? 'has' : 'have'} no quorum`,
      names,
      'docs/quorum-lost.md of quorate says how to get one; then run again',
    )
  if (pve.cluster !== null) {
    if (pve.cluster !== inside[0]?.pve?.cluster)
      throw refusedRun(
        'cluster-mismatch',
        `the server in the place of ${node} is in another cluster`,
        node,
        'install it anew, and run again',
      )
    if (isMarked) return { node, living, place: 'joined' }
    const next = `name the node that is gone for good; or switch ${node} off, and put a new server in its place`
    throw refusedRun(
      'node-still-running',
      `${node} is in the cluster, and answers: there is nobody to replace`,
      node,
      next,
    )
  }
  if (views.some(({ online }) => online.includes(node))) {
    const next = `switch the old server off for good, where it is rented or stands, and run again`
    throw refusedRun('node-still-running', `the old ${node} still runs: ${names} hear its corosync`, node, next)
  }
  const { name } = parseMembers(members.get(node))
  if (name !== node) {
    const next = `install it anew with the host name ${node}: Proxmox VE cannot change the name of a node`
    throw refusedRun(
      'node-identity-mismatch',
      `the server in the place of ${node} calls itself ${JSON.stringify(name)}, and would join as that`,
      node,
      next,
    )
  }
  if (Object.keys(pve.guests).length > 0) {
    const next =
      'back them up, remove them there, and run again: Proxmox VE takes no node into a cluster that has guests'
    throw refusedRun('node-has-guests', `the server in the place of ${node} has guests of its own`, node, next)
  }
  const listed = new Set(inside.flatMap((each) => each.pve?.nodes ?? []))
  if (!listed.has(node)) return { node, living, place: 'free' }
  refuseThin(node, living, listed.size)
  return { node, living, place: 'taken' }
}

/** A quorum that somebody gave them by hand ends when the list of nodes changes, and the new server counts before it votes. */
function refuseThin(node: string, living: readonly string[], listed: number): void {
  const needed = listed === 2 ? 1 : Math.floor(listed / 2) + 1
  if (living.length >= needed) return
  const names = living.join(', ')
  throw refusedRun(
    'quorum-at-risk',
    `only ${names} of the ${listed - 1} other nodes ${living.length === 1 ? 'is' : 'are'} there: without the old ${node} they would lose their quorum, and nobody could join`,
    names,
    `bring the others back first: ${needed} have to be there`,
  )
}
