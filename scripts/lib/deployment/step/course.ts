/** One way through a rollout: forward, or taking it back; and how far it has come. */
import type { Joint } from '../../rollout/steps/joint.ts'
import type { Rollout, Step } from '../../rollout/rollout.ts'
import type { Strand } from '../../rollout/ordering/strands.ts'
import type { ReadBack } from '../cluster/config/read-back.ts'
import type { Formation } from '../cluster/formation.ts'
import type { PerHost, Id } from '../../../../renderers/shared/model/lab.ts'
import type { Bundle, Rendering, Way } from '../../bundle/rendering.ts'
import type { Running } from '../state/running.ts'
import type { Secrets } from '../../bundle/fill.ts'
import type { Serial, WantedFile } from '../state/wanted.ts'
import type { Facts } from '../state/facts.ts'
import type { World } from '../groups/groups.ts'
import type { SharedFile } from './files/shared-files.ts'
import { isOwn } from '../state/member-between.ts'

export interface Course {
  readonly rollout: Rollout
  /** Its steps once more, by what has to keep its order: what is slow in one strand keeps no other waiting. */
  readonly strands: readonly Strand[]
  /** The cluster of Proxmox VE that nodes have to come into before what they share is written; null where they are in it. */
  readonly formation: Formation | null
  readonly before: PerHost<Bundle>
  /** `before`, with what runs on adopted hosts and what lost hosts held: whom to ask whether their groups are healthy. */
  readonly assumed: PerHost<Bundle>
  /** How the hosts were reached at the last deployed commit, including guests that hold no files. */
  readonly formerWays?: PerHost<Way>
  readonly running: Running
  readonly target: Rendering
  readonly secrets: Secrets
  /** By name, the number that is live now. */
  readonly serials: Readonly<Record<Id, number>>
  /** By path: files with such a number. */
  readonly serialPaths: Readonly<Record<string, Serial>>
  /** What every host said before the course began. */
  readonly facts: ReadonlyMap<string, Facts>
  /** By host: files that only have to be written down. */
  readonly kept: Readonly<Record<string, readonly WantedFile[]>>
  readonly lost: ReadonlySet<string>
  /** Taking back: where on its host the old bytes of "host:path" are kept. Null forward. */
  readonly oldBytes: ReadonlyMap<string, string> | null
  /** In a rollback: what the confirmed steps wrote into shared files, in their order. */
  readonly sharedWrites?: readonly SharedFile[]
  /** What is checked through Proxmox VE's API after a step has written one of its files. */
  readonly readBacks?: readonly ReadBack[]
  readonly commit: string | null
  readonly done: Done
  /** ISO 8601. */
  readonly at: string
}

/** The parts of each host whose step is confirmed. */
export type Done = ReadonlyMap<string, ReadonlySet<string>>

/** The course once a step of it is confirmed, too. */
export function after(course: Course, { writes, parts }: Pick<Joint, 'writes' | 'parts'>): Course {
  const done = new Map(course.done)
  for (const { host } of writes) done.set(host, new Set([...(done.get(host) ?? []), ...parts]))
  return { ...course, done }
}

/** Where the lab stands between the two renderings. */
export function worldOf(course: Course): World {
  const { done } = course
  const changed = changedParts(course.rollout)
  const isDone = ({ writes, part }: Step) => writes.every(({ host }) => done.get(host)?.has(part) === true)
  const completed = new Set(course.rollout.waves.flat().flatMap((step) => (isDone(step) ? step.completes : [])))
  return {
    before: course.assumed,
    after: course.target.hosts,
    updated: (host) => [...(changed.get(host) ?? [])].every((part) => done.get(host)?.has(part) === true),
    touched: (host) => (done.get(host)?.size ?? 0) > 0,
    begun: ({ id, host }) => [...(done.get(host) ?? [])].some((part) => isOwn(part, id)),
    completed: (group) => completed.has(group),
  }
}

/** By host: the parts that the rollout changes. */
export function changedParts(rollout: Rollout): ReadonlyMap<string, ReadonlySet<string>> {
  const parts = new Map<string, Set<string>>()
  for (const step of rollout.waves.flat()) {
    for (const { host } of step.writes) parts.set(host, (parts.get(host) ?? new Set()).add(step.part))
  }
  return parts
}
