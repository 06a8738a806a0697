/** Nodes of Proxmox VE become one cluster: one makes it, the others join it one after the other. */
import { FailureError } from '../../failure.ts'
import { allOf } from '../all-of.ts'
import type { Report } from '../event.ts'
import { inspect } from '../state/inspect.ts'
import type { Formation } from './formation.ts'
import { join, wordsFor, type Joining } from './join.ts'
import { saveBeforeJoin } from './join-losses.ts'
import { leaveCluster } from './leave.ts'
import { startClusterJob, closeClusterJob, preserveDeployerKey } from '../host/client/proxmox-cluster.ts'
import { ended } from './move.ts'
import { readOnlyOn } from './read-only.ts'
import { untilVoting } from './until-voting.ts'

const votingMs = 300_000

/** Throws a FailureError that says who is in the cluster by then; another run goes on from there. */
export async function form(
  tools: Joining & { readonly report: Report; readonly begins: () => void },
  formation: Formation,
): Promise<void> {
  const { session, report } = tools
  const { cluster, founder, peer, joins, inside, leaves } = formation
  // Before anything else: nobody may be locked out by what becomes of /etc/pve.
  await allOf([peer.host, ...joins.map(({ host }) => host), ...leaves], (host) => preserveDeployerKey(session, host))
  tools.begins()
  if (founder !== null) {
    report({ kind: 'waiting', detail: `${founder.host} makes the cluster "${cluster.name}"` })
    await create(tools, formation)
  }
  // Its root's authorized_keys, by which the first one comes in, are in /etc/pve.
  if (founder === null && joins.length > 0) await writable(tools, [peer.host])
  const members = founder === null ? inside.map(({ host }) => host) : [founder.host]
  const others = cluster.nodes.length - joins.length - members.length
  for (const node of joins) {
    report({ kind: 'waiting', detail: `${node.host} joins ${members.join(', ')} in the cluster "${cluster.name}"` })
    if (formation.joinPlan !== undefined) await saveBeforeJoin(session, node.host, formation.joinPlan)
    await join(tools, node, peer, members)
    members.push(node.host)
    await voting(tools, members, Math.max(0, others))
    await allOf(members, (host) => closeClusterJob(session, host))
  }
  for (const host of leaves) {
    report({ kind: 'waiting', detail: `${host} leaves the cluster "${cluster.name}"` })
    await leaveCluster(tools, host, { peer: peer.host, inside: members, as: 'member' })
    await voting(tools, members, Math.max(0, others))
  }
  const are = members.length === 1 ? 'is' : 'are'
  report({ kind: 'waiting', detail: `${members.join(', ')} ${are} one cluster, and quorate` })
}

async function create(tools: Joining, { cluster, peer }: Formation): Promise<void> {
  const { session, clock, keepLease } = tools
  await startClusterJob(session, peer.host, ['pvecm', 'create', cluster.name, ...withPriorities(wordsFor(peer), peer)])
  const { said } = await ended(session, clock, peer.host, keepLease)
  // pvecm ends with 0 also where its task failed.
  const { pve } = await inspect(peer.host, session)
  if (pve === null || pve.cluster === null) {
    throw new FailureError(
      {
        code: 'cluster-create-failed',
        what: `${peer.host} did not make the cluster "${cluster.name}": ${said}`,
        where: peer.host,
        now: 'no other node was touched for it',
        next: `fix what pvecm says on ${peer.host}, and run quorate deploy again: it goes on from here`,
      },
      4,
    )
  }
  await voting(tools, [peer.host], 0)
  await closeClusterJob(session, peer.host)
}

/** Only who makes the cluster says which link is preferred. */
function withPriorities(words: readonly string[], { links }: Formation['peer']): readonly string[] {
  const named = new Map(
    links.map(({ number, address, priority }) => [
      `--link${number}`,
      priority === null ? address : `${address},priority=${priority}`,
    ]),
  )
  return words.map((word, index) => named.get(words[index - 1] ?? '') ?? word)
}

/** /etc/pve takes changes only some seconds after corosync has its quorum. */
async function writable(tools: Joining, members: readonly string[]): Promise<void> {
  const faults = await readOnlyOn(tools, members)
  if (faults.size === 0) return
  throw new FailureError(
    {
      code: 'pmxcfs-unavailable',
      what: [...faults].map(([node, why]) => `${node} takes no change in /etc/pve: ${why}`).join('; '),
      where: [...faults.keys()].join(', '),
      now: 'no further node was let in',
      next: 'see there with "pvecm status" and "systemctl status pve-cluster corosync" what is missing, and run quorate deploy again: it goes on from here',
    },
    4,
  )
}

async function voting(tools: Joining, members: readonly string[], others: number): Promise<void> {
  const why = await untilVoting(tools.session, tools.clock, members, others, votingMs)
  if (why === null) return await writable(tools, members)
  throw new FailureError(
    {
      code: 'cluster-not-quorate',
      what: `${members.join(', ')} are in one cluster, and did not become quorate together within ${votingMs / 1000} s: ${why}`,
      where: members.join(', '),
      now: 'no further node was let in',
      next: 'see on each: corosync-cfgtool -s and journalctl -u corosync; when all see each other, run quorate deploy again: it goes on from here',
    },
    4,
  )
}
