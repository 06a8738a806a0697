/** What the hosts hold, against what was last deployed to them. Asks for no secret: the hosts compare by themselves. */
import type { Rendering } from '../bundle/rendering.ts'
import { findHostsBehind, type History } from './behind.ts'
import { kindOf } from './guests/unmade.ts'
import { few } from './run/arrival.ts'
import { driftOf, type Drift } from './state/assess.ts'
import type { Facts } from './state/facts.ts'
import { pending } from './run/after-failure/finish-killed-run.ts'
import { otherRelease, type OtherRelease } from './run/other-release.ts'
import type { Connect } from './ssh/remote.ts'
import { openSession } from './host/session.ts'
import { hostsToAsk, survey, type Survey } from './state/survey.ts'
import { wallClock } from './wall-clock.ts'

export interface HostState {
  readonly reachable: boolean
  /** Why it was not reached; null where it was. */
  readonly why: string | null
  /** The commit that was deployed last; null where there is none or the host is between two. */
  readonly commit: string | null
  /** ISO 8601; null where nothing was ever deployed. */
  readonly deployedAt: string | null
  /** Files that somebody edited, removed or gave another mode since. */
  readonly drift: readonly Pick<Drift, 'path' | 'kind'>[]
  /** The commit whose files it lacks. Absent if it has them. */
  readonly behind?: string
  /** What a killed run left, files that a step has put there which is not over, and options that wait for the next start of a guest. */
  readonly pending: readonly string[]
  /** What needs a person: old copies, missing backups, failing disks, an unfinished update. Absent where nothing does. */
  readonly troubles?: readonly string[]
  readonly lease: Facts['lease']
  readonly ha: Facts['ha'] | null
  /** The release of Debian that it runs, where the lab says another. Absent where they are the same. */
  readonly otherRelease?: OtherRelease
  /** Generations kept on the host, the newest last. */
  readonly generations: readonly string[]
}

export interface LabState {
  readonly format: 1
  readonly lab: string
  readonly hosts: Readonly<Record<string, HostState>>
}

/** Inspects the hosts, changing nothing. `only`: these; empty: all that hold files, and the nodes. */
export async function stateOfLab(
  rendering: Rendering,
  only: readonly string[],
  connect: Connect,
  history?: History,
): Promise<LabState> {
  const ways = Object.fromEntries(Object.values(rendering.hosts).map(({ host, way }) => [host, way]))
  const session = openSession(connect, ways, '-', wallClock)
  try {
    const hosts = only.length > 0 ? only.toSorted() : hostsToAsk(rendering)
    const empty = { ...rendering, hosts: {} }
    const seen = await survey(session, empty, hosts)
    const drifted = driftByHost(seen)
    const behind = history === undefined ? null : await findHostsBehind([...seen.facts.values()], rendering, history)
    const states = hosts.map((host) => {
      const [state, commit] = [stateOf(host, seen, drifted.get(host) ?? [], rendering), behind?.get(host)]
      return [host, commit === undefined ? state : { ...state, behind: commit }] as const
    })
    return { format: 1, lab: rendering.lab, hosts: Object.fromEntries(states) }
  } finally {
    session.close()
  }
}

/** Every host's files are looked through once, for all of them together. */
function driftByHost({ facts }: Survey): ReadonlyMap<string, HostState['drift']> {
  const files = new Map<string, HostState['drift'][number][]>([...facts.keys()].map((host) => [host, []]))
  for (const { host, path, kind } of driftOf(facts)) files.get(host)?.push({ path, kind })
  return files
}

function stateOf(host: string, { facts, away }: Survey, drift: HostState['drift'], rendering: Rendering): HostState {
  const bundle = rendering.hosts[host]
  const fact = facts.get(host)
  if (fact === undefined) {
    const unknown = { commit: null, deployedAt: null, drift: [], pending: [], lease: null, ha: null, generations: [] }
    return { reachable: false, why: away.get(host) ?? 'no answer', ...unknown }
  }
  const owner = fact.manifest?.lab ?? rendering.lab
  const foreign =
    owner === rendering.lab ? [] : [`it belongs to the lab "${owner}", and was compared with what that lab deployed`]
  const troubles = [...foreign, ...(fact.troubles ?? [])]
  const other = otherRelease(fact, bundle)
  return {
    reachable: true,
    why: null,
    commit: fact.deployed?.commit ?? null,
    deployedAt: fact.deployed?.at ?? null,
    drift,
    pending: [...pending([fact]), ...leftBy(fact), ...(fact.waiting ?? []), ...leftGuests(fact, rendering)],
    ...(troubles.length === 0 ? {} : { troubles }),
    lease: fact.lease,
    ha: fact.ha,
    ...(other === null ? {} : { otherRelease: other }),
    generations: fact.generations.map(({ name }) => name),
  }
}

/** Guests that the lab has no more go on as they are, until somebody decides. */
function leftGuests({ host, guests = [] }: Facts, { hosts }: Rendering): readonly string[] {
  return guests.flatMap(({ vmid, called, node, tool }) => {
    if (called === null || tool === null || node !== host || Object.hasOwn(hosts, called)) return []
    const what = `${called} (${kindOf({ tool, vmid })}) is not in the lab any more, and keeps running`
    return [`${what}: rm /etc/pve/quorate/guests/${vmid} ends this note, and ${tool} destroy ${vmid} the guest`]
  })
}

function leftBy({ host, managed }: Facts): readonly string[] {
  const paths = managed.filter(({ intact }) => intact === 'pending').map(({ path }) => path)
  if (paths.length === 0) return []
  return [`${host}: ${few(paths)} put there by a step that is not over: "quorate deploy --apply" finishes it`]
}
