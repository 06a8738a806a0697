/** Guests that the rollout brings, and that a deployment makes when their first step comes. */
import type { Id, NewGuest, PerHost } from '../../../../renderers/renderer.ts'
import type { Change } from '../../bundle/change.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import type { Draft } from './draft.ts'
import type { Write } from '../rollout.ts'
import type { World } from '../world.ts'

/** Those that hold nothing yet, by name. Whether one exists already only its cluster knows. */
export function newGuestsIn(before: Rendering, { guests = {} }: Rendering): PerHost<NewGuest> {
  return Object.fromEntries(Object.entries(guests).filter(([name]) => !Object.hasOwn(before.hosts, name)))
}

/** Whether a change is about the definition of one of these guests, which comes into being with it. */
export function isOfNewGuest({ path, kind }: Change, guests: PerHost<Pick<NewGuest, 'vmid'>>): boolean {
  const [, vmid] = /^\/etc\/pve\/nodes\/[^/]+\/(?:lxc|qemu-server)\/(\d+)\.conf$/.exec(path) ?? []
  return kind === 'new' && Object.values(guests).some((guest) => String(guest.vmid) === vmid)
}

/** Of these guests those that have to exist before something is written: on them, or in a file that names them. */
export function madeFor(guests: PerHost<NewGuest>): (writes: readonly Write[]) => readonly string[] {
  const named = new Map<string, string[]>()
  for (const [name, { namedIn = [] }] of Object.entries(guests))
    for (const file of namedIn) named.set(file, [...(named.get(file) ?? []), name])
  return (writes) => {
    const written = writes.map(({ host }) => host).filter((host) => Object.hasOwn(guests, host))
    if (named.size === 0) return written
    const others = writes.flatMap(({ changes }) => changes.flatMap(({ path }) => named.get(path) ?? []))
    return [...new Set([...written, ...others])]
  }
}

/**
 * What has to be in place before a guest can be made: its places on the node's networks, and what it needs besides. By step: empty for one that
 * writes on no such guest.
 */
export function foundations({ before, after }: World): (draft: Draft) => ReadonlySet<Id> {
  const young = newGuestsIn(before.rendering, after.rendering)
  const known = new Map(
    Object.entries(young).map(([name, { needs }]) => {
      const places = after.groups.get(`guest@${name}`)?.members.map(({ id }) => id) ?? []
      return [name, new Set([...places, ...needs])] as const
    }),
  )
  const wanted = madeFor(young)
  return ({ writes }) => {
    const [first = none, ...more] = wanted(writes).flatMap((guest) => known.get(guest) ?? [])
    return more.length === 0 ? first : new Set([first, ...more].flatMap((each) => [...each]))
  }
}

const none: ReadonlySet<Id> = new Set()
