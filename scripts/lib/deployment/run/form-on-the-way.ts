/** A course whose nodes have become one cluster on the way. */
import type { Rendering } from '../../bundle/rendering.ts'
import type { Step } from '../../rollout/rollout.ts'
import { liveSerials } from '../state/assess.ts'
import type { Facts } from '../state/facts.ts'
import { withDone } from '../state/assumed-state.ts'
import { survey } from '../state/survey.ts'
import { isShared } from '../cluster/as-joined.ts'
import { form } from '../cluster/form.ts'
import type { Formation } from '../cluster/formation.ts'
import type { Course } from '../step/course.ts'
import type { Begun, Run } from './run.ts'

export interface Forming {
  /** The course as it is for this step: where it writes what the nodes share, they are one cluster by then. Throws a FailureError where they cannot. */
  before(step: Pick<Step, 'writes'>): Promise<Course>
  /** Why nothing that was confirmed may be taken back any more; null before anything of a cluster changes. */
  hold(): string | null
}

export function formingFor(run: Begun, course: Course): Forming {
  const { formation } = course
  let formed: Promise<Course> | null = null
  let begun = false
  const begins = () => void (begun = true)
  return {
    before(step) {
      if (formation === null || !needsCluster(step, formation)) return formed ?? Promise.resolve(course)
      formed ??= form({ ...run, begins }, formation).then(() => afterwards(run, course, formation))
      return formed
    },
    hold: () => (begun ? 'nodes come into one cluster by this run, and it needs what these steps brought' : null),
  }
}

/** Who comes finds what the others share already: what is written for them alone does not wait for it, nor for the network on which it comes. */
function needsCluster({ writes }: Pick<Step, 'writes'>, { cluster, inside, leaves }: Formation): boolean {
  const shared = writes.some(({ changes }) => changes.some(({ path }) => isShared(path)))
  const own = writes.filter(({ host }) => cluster.nodes.some((node) => node.host === host))
  const isSettled = leaves.length === 0 && own.every(({ host }) => inside.some((member) => member.host === host))
  return shared && own.length > 0 && !isSettled
}

/** corosync.conf is what pvecm made of it; of all else the course knows already how it was to be. */
async function afterwards({ session }: Run, course: Course, { service }: Formation): Promise<Course> {
  const { facts: now } = await survey(session, course.target, [...course.facts.keys()])
  const own = pathsOf(course.target, service)
  const facts = new Map(
    [...course.facts].map(([host, planned]) => [host, withFresh(planned, now.get(host), own)] as const),
  )
  const ids = Object.fromEntries(Object.entries(course.serialPaths).map(([path, { id }]) => [path, id]))
  const assumed = withDone({ ...course.target, hosts: course.assumed }, course.target, [service]).hosts
  return { ...course, facts, assumed, serials: { ...course.serials, ...liveSerials(now, ids) }, formation: null }
}

function pathsOf({ hosts }: Rendering, service: string): ReadonlySet<string> {
  const parts = Object.values(hosts).flatMap((bundle) => bundle.parts.filter((part) => part.service === service))
  return new Set(parts.flatMap(({ files }) => files.map(({ path }) => path)).filter(isShared))
}

function withFresh(planned: Facts, now: Facts | undefined, own: ReadonlySet<string>): Facts {
  if (now === undefined) return planned
  const taken = Object.entries(now.paths).filter(([path]) => own.has(path))
  const managed = [
    ...planned.managed.filter(({ path }) => !own.has(path)),
    ...now.managed.filter(({ path }) => own.has(path)),
  ]
  return { ...planned, pve: now.pve, ha: now.ha, paths: { ...planned.paths, ...Object.fromEntries(taken) }, managed }
}
