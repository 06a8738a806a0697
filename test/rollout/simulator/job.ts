/** Splits a change into indivisible jobs: one part on one host, or on all hosts that share the part. */
import type { Group, HostEffect, Id, GroupMember, LockstepMove } from '../../../renderers/renderer.ts'
import { listRenderedFileChanges, type FileChange } from '../../../scripts/lib/bundle/compare.ts'
import type { SimulatedCascade } from './cascade.ts'
import type { PlannerCase } from './lab-case.ts'

/** One group before and after the change. */
export interface GroupPair {
  readonly id: Id
  readonly kind: Group['kind']
  readonly before: Group | undefined
  readonly after: Group | undefined
  /** The members on either side. */
  readonly ids: ReadonlySet<Id>
  /** Whether the group met its minimum before the change and before any hosts were lost. */
  readonly worked: boolean
}

/** Whether a part creates a member on its own host. */
export type CreatesMember = (part: string, member: Id) => boolean

export interface SimulatorJob {
  /** "part@host+host", with the hosts sorted. */
  readonly key: string
  readonly part: string
  readonly layer: number
  /** Whether all hosts share the part's files. */
  readonly isWide: boolean
  /** The hosts that are written to, sorted. */
  readonly hosts: readonly string[]
  readonly paths: readonly string[]
  readonly kind: 'new' | 'changed' | 'removed'
  /** The members that the job creates. */
  readonly own: readonly Id[]
  /** Every id that is down while the job runs. */
  readonly away: ReadonlySet<Id>
  /** Members that are down, or have lost one alternative of a dependency. */
  readonly weak: ReadonlySet<Id>
  /** Members that provide the remaining alternatives of those dependencies. */
  readonly leans: ReadonlySet<Id>
  /** Set if the job's hosts change in lockstep. */
  readonly move: LockstepMove | null
}

export function deriveJobs(
  lab: PlannerCase,
  members: readonly GroupMember[],
  groups: readonly GroupPair[],
  fall: SimulatedCascade,
  makes: CreatesMember,
): readonly SimulatorJob[] {
  const pieces = new Map<string, FileChange[]>()
  for (const change of listRenderedFileChanges(lab.before, lab.after)) {
    const wide = findPart(lab, change.host, change.part)?.reach === 'cluster'
    const activeHost = findCaseMove(lab, change.part, change.host)?.inCharge
    const key = wide ? change.part : `${change.part}@${activeHost ?? change.host}`
    pieces.set(key, [...(pieces.get(key) ?? []), change])
  }
  const raised = new Set([...pieces.values()].map(([first]) => first?.part ?? '').filter((part) => isUnderQuorum(part)))
  return [...pieces.values()].map((changes) => jobFromChanges(changes))

  /** Whether a quorum depends on a member that the part creates, on any host. */
  function isUnderQuorum(part: string): boolean {
    const away = fall(members.filter(({ id }) => makes(part, id) && hasPart(id, part)).map(({ id }) => id))
    return groups.some(({ kind, ids }) => kind === 'quorum' && [...ids].some((id) => away.has(id)))
  }

  function hasPart(member: Id, part: string): boolean {
    const host = members.find(({ id }) => id === member)?.host ?? ''
    return findPart(lab, host, part) !== undefined || partBefore(lab, host, part) !== undefined
  }

  function jobFromChanges(changes: readonly FileChange[]): SimulatorJob {
    const { part } = changes[0] as FileChange
    const hosts = [...new Set(changes.map(({ host }) => host))].toSorted()
    const createdMembers = (host: string) => members.filter((member) => member.host === host && makes(part, member.id))
    const kinds = hosts.map((host) => partChangeKind(lab, host, part))
    const leaving = hosts.filter((_, index) => kinds[index] === 'removed').flatMap((host) => createdMembers(host))
    const started = [
      ...changes.flatMap((change) => lookUpEffect(lab, change).interrupts),
      ...leaving.map(({ id }) => id),
    ]
    const away = fall(started)
    const weak = members.filter(
      ({ id, needs }) => away.has(id) || needs.flat().some((dependency) => away.has(dependency)),
    )
    const manifest = findPart(lab, hosts[0] ?? '', part)
    const layer = manifest?.layer ?? 0
    return {
      key: `${part}@${hosts.join('+')}`,
      part,
      layer: layer === 4 && raised.has(part) ? 6 : layer,
      isWide: manifest?.reach === 'cluster',
      hosts,
      paths: changes.map(({ host, path }) => `${host}:${path}`).toSorted(),
      kind: new Set(kinds).size === 1 ? (kinds[0] ?? 'changed') : 'changed',
      own: [...new Set(hosts.flatMap((host) => createdMembers(host)).map(({ id }) => id))],
      away,
      weak: new Set(weak.map(({ id }) => id)),
      leans: fallbackMembers(weak, away),
      move: findCaseMove(lab, part, hosts[0] ?? ''),
    }
  }

  function fallbackMembers(weak: readonly GroupMember[], away: ReadonlySet<Id>): ReadonlySet<Id> {
    const split = weak
      .filter(({ id }) => !away.has(id))
      .flatMap(({ needs }) => needs.filter((alternatives) => alternatives.some((id) => away.has(id))))
    const left = new Set(split.flat().filter((id) => !away.has(id)))
    const others = members.filter(
      ({ id, provides }) => !away.has(id) && provides.some((provided) => left.has(provided)),
    )
    return new Set(others.map(({ id }) => id))
  }
}

function findCaseMove({ moves = [] }: PlannerCase, part: string, host: string): LockstepMove | null {
  return moves.find((move) => move.part === part && move.effects[host] !== undefined) ?? null
}

/** Returns the new version of the part, or the old one if the part is removed. */
function findPart(lab: PlannerCase, host: string, part: string) {
  return lab.after.hosts[host]?.parts.find(({ id }) => id === part) ?? partBefore(lab, host, part)
}

function partBefore(lab: PlannerCase, host: string, part: string) {
  return lab.before.hosts[host]?.parts.find(({ id }) => id === part)
}

function partChangeKind(lab: PlannerCase, host: string, part: string): SimulatorJob['kind'] {
  if (partBefore(lab, host, part) === undefined) return 'new'
  return lab.after.hosts[host]?.parts.some(({ id }) => id === part) === true ? 'changed' : 'removed'
}

function lookUpEffect(lab: PlannerCase, { host, part, path }: FileChange): HostEffect {
  const manifest = findPart(lab, host, part)
  if (manifest === undefined) throw new Error(`nobody has ${part}@${host}`)
  if (partChangeKind(lab, host, part) === 'removed') return manifest.onRemove
  const moved = findCaseMove(lab, part, host)?.effects[host]
  if (moved !== undefined) return moved
  const files = [...manifest.files, ...(partBefore(lab, host, part)?.files ?? [])]
  return files.find((file) => file.path === path)?.onChange ?? manifest.onRemove
}
