/** How guests that the lab says how to make get from one shape to another. */
import type { Effect, PerHost, Transition } from '../../renderer.ts'
import { addressChange, changedNics, changesBridge } from './address-change.ts'
import { homeOf, partOf } from './guest-part.ts'
import { restartFor } from './guest-restart.ts'
import type { ProxmoxSettings } from '../settings.ts'

export function guestTransition(before: PerHost<ProxmoxSettings>, after: PerHost<ProxmoxSettings>): Transition {
  const old = new Map(guestsIn(before).map((guest) => [idOf(guest), guest]))
  const pairs = guestsIn(after).flatMap((guest) => {
    const was = old.get(idOf(guest))
    return was === undefined ? [] : [[was, guest] as const]
  })
  const smaller = pairs.flatMap(([was, is]) => smallerDisks(was, is))[0]
  if (smaller !== undefined) return smaller
  const changed = pairs.filter(([was, is]) => was.lines.join() !== is.lines.join() || was.path !== is.path)
  const effectsOn = (node: string) =>
    Object.fromEntries(
      changed.flatMap(([was, is]) => (homeOf(is) === node ? [[partOf(is), effectOf(was, is)] as const] : [])),
    )
  return { kind: 'rolling', effects: Object.fromEntries(Object.keys(after).map((node) => [node, effectsOn(node)])) }
}

function effectOf(was: Guest, is: Guest): Effect {
  const [old, next] = [valuesOf(was), valuesOf(is)]
  const { restarts, ...effect } = restartFor(is, [...later(was, is), ...changedNics(old, next)])
  const readdresses = addressChange(is.made ?? '', old, next)
  // A VM's NIC moves to the other bridge at once, and keeps its old address until the next boot.
  const required = is.path.includes('/qemu-server/') && changesBridge(old, next) ? { isRequired: true as const } : {}
  return {
    ...effect,
    ...(restarts === undefined ? {} : { restarts: { ...restarts, ...required } }),
    ...(readdresses === null ? {} : { readdresses }),
  }
}

/** Proxmox VE shrinks no disk, and what a smaller one could not hold would be lost. */
function smallerDisks(was: Guest, is: Guest): readonly Transition[] {
  const old = sizesOf(was)
  return [...sizesOf(is)].flatMap(([disk, size]): readonly Transition[] => {
    const had = old.get(disk) ?? 0
    if (size >= had) return []
    const what = disk === 'disk' ? 'the disk' : disk.replace('mount', 'the disk at ')
    const why = `${what} of ${is.made} would shrink from ${had} to ${size} GiB, and disks only grow`
    return [{ kind: 'refuse', why, manual: `write  disk: ${had}GiB  there in guests/${is.made}.yaml` }]
  })
}

/** The keys that say something else, except NICs. What is not said any more stays as it is. */
function later(was: Guest, is: Guest): readonly string[] {
  const old = valuesOf(was)
  return [...valuesOf(is)].flatMap(([key, value]) => {
    // A new disk, and one that grows, are there at once.
    const isSame = key.startsWith('mount/') && hasBackup(old.get(key) ?? value) === hasBackup(value)
    return isSame || key.startsWith('card/') || old.get(key) === value ? [] : [key]
  })
}

function hasBackup(disk: string): boolean {
  return disk.endsWith(',backup=1')
}

function valuesOf({ lines }: Guest): ReadonlyMap<string, string> {
  return new Map(lines.map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 2)]))
}

type Guest = ProxmoxSettings['guests'][number]

/** All nodes have the same. */
function guestsIn(all: PerHost<ProxmoxSettings>): readonly Guest[] {
  return (Object.values(all)[0]?.guests ?? []).filter(({ made }) => made !== undefined)
}

/** Without the node: a guest moves. */
function idOf({ path }: Guest): string {
  return path.split('/').slice(-2).join('/')
}

/** By "disk" and "mount/srv", in GiB. */
function sizesOf({ lines }: Guest): ReadonlyMap<string, number> {
  return new Map(
    lines.flatMap((line) => {
      const [, disk = '', size, unit] = /^(disk|mount\/[^:]+): (\d+)([GT])/.exec(line) ?? []
      return size === undefined ? [] : [[disk, Number(size) * (unit === 'T' ? 1024 : 1)] as const]
    }),
  )
}
