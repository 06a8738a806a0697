/** Lets hosts go as they are: what was deployed stays and runs on, and quorate's own state is removed. */
import { type OwnershipRequest, refuseIfCheckFails } from './run/preflight.ts'
import { newerOf } from './run/refusals/refuse-newer.ts'
import type { Rendering } from '../bundle/rendering.ts'
import { FailureError, type Failure, type Exit, nothingChanged } from '../failure.ts'
import { allOf } from './all-of.ts'
import type { Facts } from './state/facts.ts'
import { dropLease, raiseFence, renewLease, takeLease } from './run/lease/lease.ts'
import type { Holder } from './host/client/lease.ts'
import { pending } from './run/after-failure/finish-killed-run.ts'
import type { Connect } from './ssh/remote.ts'
import { openSession, type Session } from './host/session.ts'
import { survey } from './state/survey.ts'
import { wallClock } from './wall-clock.ts'
import { previewRelease, releaseHost } from './host/client/host-state.ts'

export interface ReleaseRequest extends Pick<OwnershipRequest, 'isInHistory'> {
  readonly rendering: Rendering
  /** Names of hosts in it, at least one. */
  readonly hosts: readonly string[]
  /** False: says what would be done, and writes nothing on any host. */
  readonly apply: boolean
  readonly connect: Connect
  /** Who does it, and where to look, for whoever comes second. */
  readonly owner: string
  readonly run: string
  /** Random, new for every run. [a-z0-9]. */
  readonly token: string
}

/** A host of those that were asked for. */
export interface LetGo {
  /** held: it still has our state; released: that is removed; nothing: there was none. unknown: it did not answer when it was told. */
  readonly outcome: 'held' | 'released' | 'nothing' | 'unknown'
  /** Deployed files, which stay as they are. */
  readonly files: readonly string[]
  /** Somebody's only copy, which stays: where it is, and where it once was; null for a key that was made there. */
  readonly kept: readonly { readonly path: string; readonly was: string | null }[]
}

export interface ReleaseOutcome {
  readonly hosts: Readonly<Record<string, LetGo>>
  /** Null where all went well. */
  readonly failure: Failure | null
  readonly exit: Exit
}

const seconds = 60

/**
 * Releases the hosts one after the other. Throws a FailureError before anything is written: 5 where another run is at work, or was killed and is not
 * over; 4 where a host does not answer, or where too few nodes would be left that know which run came last.
 */
export async function releaseHosts(request: ReleaseRequest): Promise<ReleaseOutcome> {
  const { rendering, apply, connect } = request
  const ways = Object.fromEntries(Object.values(rendering.hosts).map(({ host, way }) => [host, way]))
  const session = openSession(connect, ways, request.token, wallClock)
  try {
    const nodes = nodesIn(rendering)
    const hosts = [...new Set(request.hosts)].toSorted((a, b) => Number(nodes.includes(a)) - Number(nodes.includes(b)))
    const { facts, away } = await survey(session, { ...rendering, hosts: {} }, [...new Set([...hosts, ...nodes])])
    refuseAway(hosts, away)
    refuseUnfinished([...facts.values()])
    // A lab that was renamed releases its hosts to take them over again. They are at a commit of this repository.
    const released = [...facts.values()].filter(({ host }) => hosts.includes(host))
    const commits = released.map((fact) => ({ host: fact.host, commit: fact.deployed?.commit ?? null, fact }))
    const strangers = await newerOf(commits, request.isInHistory ?? (() => Promise.resolve(true)))
    const ownership = { ...request, target: rendering, report: () => {} }
    await refuseIfCheckFails('ownership', {
      request: ownership,
      facts: new Map(strangers.map(({ host, fact }) => [host, fact])),
      pullAdvice: '"git pull", then run again',
    })
    const found = new Map(await allOf(hosts, async (host) => [host, await look(session, host, facts)] as const))
    const bare = nodes.filter((node) => facts.get(node)?.fence === 0)
    refuseMajority(nodes, bare, hosts)
    const held = hosts.filter((host) => found.get(host)?.outcome === 'held')
    if (!apply || held.length === 0) return { hosts: Object.fromEntries(found), failure: null, exit: 0 }
    return await release(session, request, { nodes, bare, held, found })
  } finally {
    session.close()
  }
}

interface Held {
  readonly nodes: readonly string[]
  /** Nodes that hold nothing of ours, and are not to hold anything afterwards either. */
  readonly bare: readonly string[]
  readonly held: readonly string[]
  readonly found: ReadonlyMap<string, LetGo>
}

async function release(session: Session, request: ReleaseRequest, { nodes, bare, held, found }: Held) {
  const { owner, run, token } = request
  const holder: Holder = { owner, run, token, seconds }
  const lease = await takeLease(session, nodes, holder)
  if (lease.kind === 'wait')
    throw unfinished(`a timer on ${lease.host} may still take a step back in ${lease.seconds} s`, lease.host)
  session.setFence(lease.fence)
  const ends = new Map(found)
  let leased = lease.hosts
  try {
    // The lease made a folder on nodes that had none.
    const touched = bare.filter((node) => !held.includes(node) && lease.hosts.includes(node))
    for (const host of [...held, ...touched]) {
      await renewLease(session, leased, holder, leased.length).answered
      await raiseFence(session, host, lease.fence, holder)
      const before = ends.get(host)
      if (before !== undefined) ends.set(host, { ...before, outcome: 'unknown' })
      await releaseHost(session, host)
      if (before !== undefined) ends.set(host, { ...before, outcome: 'released' })
      // Whoever asks it for the lease again makes its folder anew.
      leased = leased.filter((node) => node !== host)
    }
    return { hosts: Object.fromEntries(ends), failure: null, exit: 0 as const }
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    return { hosts: Object.fromEntries(ends), failure: error.failure, exit: error.exit }
  } finally {
    await dropLease(session, leased, holder)
  }
}

async function look(session: Session, host: string, facts: ReadonlyMap<string, Facts>): Promise<LetGo> {
  const { hasState, kept } = await previewRelease(session, host)
  const files = (facts.get(host)?.managed ?? []).map(({ path }) => path)
  return { outcome: hasState ? 'held' : 'nothing', files, kept }
}

function nodesIn({ hosts }: Rendering): readonly string[] {
  return Object.values(hosts)
    .filter(({ kind }) => kind === 'node')
    .map(({ host }) => host)
}

function refuseAway(hosts: readonly string[], away: ReadonlyMap<string, string>): void {
  const gone = hosts.flatMap((host) => away.get(host) ?? [])
  if (gone.length === 0) return
  const next = 'bring it back; a host that is lost for good needs no release, only to leave the lab'
  throw new FailureError(
    { code: 'host-unreachable', what: gone.join('; '), where: 'inspect', now: nothingChanged, next },
    4,
  )
}

function refuseUnfinished(facts: readonly Facts[]): void {
  const open = facts.filter((each) => pending([each]).length > 0)
  if (open.length > 0) throw unfinished(pending(open).join('; '), open.map(({ host }) => host).join(', '))
  const leased = facts.find(({ lease }) => lease !== null)
  if (leased?.lease === undefined || leased.lease === null) return
  const { owner, run, leftSeconds } = leased.lease
  const what = `${owner} is deploying, and holds the lease on ${leased.host} (${run}) for ${leftSeconds} s more`
  throw new FailureError(
    {
      code: 'lease-held',
      what,
      where: leased.host,
      now: nothingChanged,
      next: 'wait for that run to end, and run again',
    },
    5,
  )
}

function unfinished(what: string, where: string): FailureError {
  const next =
    'let the run that is at work come to its end; if it was killed, "quorate deploy --apply" finishes or reverts what it left'
  return new FailureError(
    { code: 'step-pending', what: `a step is not over: ${what}`, where, now: nothingChanged, next },
    5,
  )
}

/**
 * Every run takes a number above all that the nodes know, and each host refuses runs with a lower one. So any majority of the nodes, which is what a run
 * needs, has to have one among them that knows the last number. Nodes that all forget it have nobody left to refuse.
 */
function refuseMajority(nodes: readonly string[], bare: readonly string[], hosts: readonly string[]): void {
  const leaving = nodes.filter((node) => hosts.includes(node) || bare.includes(node))
  const majority = Math.floor(nodes.length / 2) + 1
  if (leaving.length < majority || leaving.length === nodes.length || !hosts.some((host) => nodes.includes(host)))
    return
  const stay = nodes.filter((node) => !leaving.includes(node))
  throw new FailureError(
    {
      code: 'lease-no-majority',
      what: `without ${leaving.join(', ')} only ${stay.length} of ${nodes.length} nodes would know which run came last, and a run could begin without asking ${stay.join(' or ')}`,
      where: hosts.join(', '),
      now: nothingChanged,
      next: `take nodes that were released before out of the lab first, or release all at once: quorate release ${nodes.join(' ')}`,
    },
    4,
  )
}
