/** What every host is written down to hold once a rollout is through, also where no file of it changed. */
import pLimit from 'p-limit'
import { canonicalJson } from '../../bundle/canonical.ts'
import type { Bundle } from '../../bundle/rendering.ts'
import { allOf } from '../all-of.ts'
import { isSharedFile, liveOn } from '../state/shared-entries.ts'
import { isThere, liveSerials } from '../state/assess.ts'
import type { Facts } from '../state/facts.ts'
import { generationName } from '../step/generation-name.ts'
import type { Run } from './run.ts'
import type { Session } from '../host/session.ts'
import { stage } from '../host/client/stage.ts'
import { atOnce, survey } from '../state/survey.ts'
import { wantedFile, type WantedFile } from '../state/wanted.ts'
import { keptFile, theirPaths } from '../step/files/staged-files.ts'
import type { Course } from '../step/course.ts'
import { pruneGenerations, recordGeneration } from '../host/client/generation.ts'

/** Writes manifests that are behind, and removes generations that nobody needs any more. A host that is up to date is left alone. */
export async function recordAll({ session, progress }: Run, course: Course): Promise<void> {
  const written = new Set(course.rollout.waves.flat().flatMap(({ writes }) => writes.map(({ host }) => host)))
  const all = [...course.facts.values()]
  // Without a step or a new guest nothing changed since the hosts were asked. A new guest without files has nothing to write down.
  const isUnchanged = written.size === 0 && all.every(({ unmade }) => unmade !== true)
  const asked = all.flatMap(({ host, unmade }) => (unmade === true && !written.has(host) ? [] : [host]))
  const { facts } = isUnchanged ? course : await survey(session, course.target, asked)
  const behind = new Map(behindOf(course, facts).map((each) => [each.host, each]))
  const recorded = async (host: string, fact: Facts): Promise<void> => {
    const generation = generationName(session.fence, 0, false)
    const late = behind.get(host)
    if (late !== undefined) {
      const deployed = { commit: course.commit, rollout: course.rollout.digest, at: course.at }
      const words = { manifest: `${canonicalJson(late.bundle)}\n`, deployed: `${canonicalJson(deployed)}\n` }
      const staged = { files: late.files.map(keptFile), unmanaged: theirPaths(late.files), acts: [], copied: [] }
      await stage(session, { host, generation, ...staged, record: words })
      await recordGeneration(session, { host, generation })
      progress.recorded.add(host)
    }
    if (written.has(host) || progress.recorded.has(host)) await prune(session, host, fact)
  }
  const limit = pLimit(atOnce)
  const wanted = [...facts].filter(([host]) => course.target.hosts[host] !== undefined)
  await allOf(wanted, ([host, fact]) => limit(recorded, host, fact))
}

/** What a host holds up to date, and does not know of. */
interface Behind {
  readonly host: string
  readonly bundle: Bundle
  readonly files: readonly WantedFile[]
}

/** Hosts that have something to write down, though no file of theirs has to change. */
export function behindOf(course: Course, facts: ReadonlyMap<string, Facts>): readonly Behind[] {
  const live = liveSerials(
    facts,
    Object.fromEntries(Object.entries(course.serialPaths).map(([path, { id }]) => [path, id])),
  )
  return [...facts].flatMap(([host, fact]) => {
    const bundle = course.target.hosts[host]
    // A guest that was only made has nothing to write down.
    if (bundle === undefined || (fact.unmade === true && bundle.parts.length === 0)) return []
    const files = unwritten(course, facts, fact, bundle, live)
    return files.length > 0 || !isHeld(fact, bundle) ? [{ host, bundle, files }] : []
  })
}

/** Whether the host knows of just this bundle. */
export function isHeld(facts: Facts, bundle: Bundle | undefined): boolean {
  if (bundle === undefined || facts.renames !== undefined) return false
  if (found.get(facts) !== bundle && canonicalJson(facts.manifest) === canonicalJson(bundle)) found.set(facts, bundle)
  return found.get(facts) === bundle
}

/** What a host was found to hold: a run asks several times. */
const found = new WeakMap<Facts, Bundle>()

/** Files of the bundle that are on disk up to date, but not in the host's list. */
function unwritten(
  course: Course,
  facts: ReadonlyMap<string, Facts>,
  fact: Facts,
  bundle: Bundle,
  live: Readonly<Record<string, number>>,
): readonly WantedFile[] {
  return bundle.parts.flatMap(({ files }) =>
    files.flatMap((file) => {
      const known = fact.managed.find(({ path }) => path === file.path)
      if (known?.renderHash === file.renderHash && known.intact === 'yes') return []
      // What a host that was left out holds is not rendered.
      if (!Object.hasOwn(course.target.contents, file.content)) return []
      const kept = isSharedFile(file) ? undefined : course.kept[fact.host]?.find((each) => each.file.path === file.path)
      const wanted = kept ?? wantedFile(course.target, file, course.secrets, live, liveOn(facts, fact.host, file))
      return isThere(fact, wanted) ? [wanted] : []
    }),
  )
}

/** This run's generations and those of the run before stay: the old bytes of the last deployment can always be looked at. */
async function prune(session: Session, host: string, { generations }: Facts): Promise<void> {
  const names = generations.map(({ name }) => name)
  const own = generationName(session.fence, 0, false)
  const last = names.findLast((name) => runOf(name) !== runOf(own))
  const keep = names.filter((name) => runOf(name) === runOf(own) || (last !== undefined && runOf(name) === runOf(last)))
  await pruneGenerations(session, host, { keep: [...keep, own] })
}

/** The fencing number: a run has one of its own. */
function runOf(generation: string): string {
  return generation.slice(0, 6)
}
