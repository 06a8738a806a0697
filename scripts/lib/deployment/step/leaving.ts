/** Members that leave their group in a rollout. */
import type { Id, Member } from '../../../../renderers/renderer.ts'
import type { GroupView } from '../groups/groups.ts'
import { isOwn } from '../state/member-between.ts'
import type { Course } from './course.ts'

export interface Gone extends Pick<Member, 'id' | 'host'> {
  readonly group: Id
}

/**
 * Those that the lab has no more, and that a confirmed step took off their host or cut off from another one: nobody can ask them any more, nor
 * others for them, though the others' own files may still name them.
 */
export function goneMembers({ rollout, assumed, target, done }: Course): readonly Gone[] {
  const stay = new Set(membersIn(target.hosts).map(keyOf))
  const steps = rollout.waves
    .flat()
    .filter(({ part, writes }) => writes.every(({ host }) => done.get(host)?.has(part) === true))
  const isOff = ({ id, host }: Gone) =>
    steps.some(({ interrupts, part, writes }) => {
      const here = writes.filter((write) => write.host === host)
      // One router of several leaves a part that stays.
      return interrupts.includes(id) && (isOwn(part, id) || here.every(() => !has(host, part)))
    })
  return membersIn(assumed).filter((member) => !stay.has(keyOf(member)) && isOff(member))

  function has(host: string, part: string): boolean {
    return target.hosts[host]?.parts.some(({ id }) => id === part) ?? false
  }
}

/** Whether a group that leaves the lab is gone already: nobody is left to ask who could be well or agree on anything, or no majority of a quorum. */
export function isOver(
  { group: { id, kind, minimum }, members }: GroupView,
  { target }: Pick<Course, 'target'>,
  gone: readonly Gone[],
): boolean {
  const isKnown = Object.values(target.hosts).some(({ groups }) => groups.some((group) => group.id === id))
  if (isKnown) return false
  const left = members.filter((member) => !gone.some((each) => each.group === id && each.id === member.id))
  return left.length === 0 || (kind === 'quorum' && left.reduce((sum, { votes }) => sum + votes, 0) < minimum)
}

function membersIn(bundles: Course['assumed']): readonly Gone[] {
  const groups = Object.values(bundles).flatMap((bundle) => bundle.groups)
  return groups.flatMap(({ id: group, members }) => members.map(({ id, host }) => ({ group, id, host })))
}

function keyOf({ group, id }: Gone): string {
  return `${group} ${id}`
}
