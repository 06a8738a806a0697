/** What a run left that was killed while a cluster was formed: brought to its end, or taken back. */
import { FailureError } from '../../failure.ts'
import type { Report } from '../event.ts'
import type { Facts } from '../state/facts.ts'
import { inspect } from '../state/inspect.ts'
import { hasJoined, type Joining } from './join.ts'
import { ended } from './move.ts'
import { closeClusterJob, restartClusterServices } from '../host/client/proxmox-cluster.ts'
import { leaveCluster } from './leave.ts'
import { untilVoting } from './until-voting.ts'

/** Whether there was anything. Throws a FailureError where it cannot be brought to an end. */
export async function finishMoves(
  tools: Joining & { readonly report: Report },
  facts: readonly Facts[],
): Promise<boolean> {
  const moving = facts.filter(({ pve }) => pve !== null && pve.move !== 'none')
  // A member that is missing is noticed by the others: who made the cluster comes before who joins it.
  const inOrder = moving.toSorted((a, b) => Number(b.pve?.cluster !== null) - Number(a.pve?.cluster !== null))
  for (const { host } of inOrder) await finish(tools, host, facts)
  return moving.length > 0
}

/** What a killed run left, in words; for a run that only looks. */
export function movesIn(facts: readonly Facts[]): readonly string[] {
  return facts.flatMap(({ host, pve }) =>
    pve === null || pve.move === 'none' ? [] : [`${host}: it was making or joining a cluster (${pve.move})`],
  )
}

async function finish(
  tools: Joining & { readonly report: Report },
  host: string,
  facts: readonly Facts[],
): Promise<void> {
  const { session, clock, report, keepLease } = tools
  const { move, said } = await ended(session, clock, host, keepLease)
  if (move === 'running') throw stuck(host)
  const { pve } = await inspect(host, session)
  if (pve === null) return
  const others = facts.filter((each) => each.host !== host && each.pve?.cluster !== null && each.pve !== null)
  const peer = others.find((each) => each.pve?.nodes.includes(host)) ?? null
  const tell = (detail: string) => report({ kind: 'recovered', host, detail })
  if (peer === null && pve.nodes.length <= 1) {
    // It was to make the cluster, and nobody else is in it. Behind corosync.conf only a restart was still to come.
    if (pve.nodes.length === 1 && pve.cluster === null) await restartClusterServices(session, host)
    await closeClusterJob(session, host)
    tell(
      pve.nodes.length === 1
        ? 'it makes a cluster, as an earlier run began'
        : 'an earlier run began to make a cluster: nothing of that is there',
    )
    return
  }
  const inside = others.map((each) => each.host)
  // What pvecm has brought to its end is a member, however long the votes take to come: to take one out again is for one that broke off.
  const isIn =
    pve.cluster !== null &&
    (hasJoined(said) || (await untilVoting(session, clock, [...inside, host], 0, 60_000)) === null)
  if (isIn) await closeClusterJob(session, host)
  else await leaveCluster(tools, host, { peer: peer?.host ?? null, inside, as: 'joined' })
  tell(
    isIn
      ? 'it has joined the cluster, as an earlier run began'
      : 'it did not get into the cluster, and is in none again',
  )
}

function stuck(host: string): FailureError {
  return new FailureError(
    {
      code: 'host-busy',
      what: `${host} is still making or joining a cluster, as an earlier run began`,
      where: host,
      now: 'it goes on by itself (quorate-cluster.service), and nothing else was changed',
      next: `see on ${host}: cat /var/lib/quorate/move.log; systemctl stop quorate-cluster ends it, and the next run takes it back`,
    },
    4,
  )
}
