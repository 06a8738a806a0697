/** Computes which members fail when others are down. */
import type { Id, GroupMember } from '../../../renderers/renderer.ts'

/**
 * With `anyAlternative`, losing any one alternative of a dependency makes a member fail, and lost hosts are ignored.
 */
export type SimulatedCascade = (start: readonly Id[], anyAlternative?: boolean) => ReadonlySet<Id>

/**
 * A member fails when all alternatives of one of its dependencies are down, and everything it provides fails with it. A
 * member with two definitions fails by either. The ids in `gone` are permanently down. They contribute to failures but
 * are not in the result.
 */
export function createSimulatedCascade(members: readonly GroupMember[], gone: ReadonlySet<Id>): SimulatedCascade {
  const provides = new Map<Id, Id[]>()
  const users = new Map<Id, GroupMember[]>()
  for (const member of members) {
    provides.set(member.id, [...(provides.get(member.id) ?? []), ...member.provides])
    for (const id of new Set(member.needs.flat())) users.set(id, [...(users.get(id) ?? []), member])
  }
  return (start, anyAlternative = false) => {
    const down = new Set<Id>()
    const queue = anyAlternative ? [...start] : [...gone, ...start]
    while (queue.length > 0) {
      const id = queue.pop() as Id
      if (down.has(id)) continue
      down.add(id)
      queue.push(...(provides.get(id) ?? []))
      for (const user of users.get(id) ?? []) {
        const cut =
          anyAlternative ||
          user.needs.some((alternatives) => alternatives.length > 0 && alternatives.every((other) => down.has(other)))
        if (cut) queue.push(user.id)
      }
    }
    if (gone.size > 0) for (const id of gone) down.delete(id)
    return down
  }
}

/**
 * Returns the ids that fail directly with a host: its members, what they provide, and its other ids that some member
 * needs.
 */
export function idsLostWithHost(members: readonly GroupMember[], host: string): readonly Id[] {
  const provided = members.filter((member) => member.host === host).flatMap(({ id, provides }) => [id, ...provides])
  const needed = members.flatMap(({ needs }) => needs.flat()).filter((id) => id.endsWith(`@${host}`))
  return [...new Set([...provided, ...needed])]
}
