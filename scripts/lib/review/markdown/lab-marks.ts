/** The parts of a lab with what a change does to each. Plain data: it travels in what `quorate diff --json` prints. */
import { byCodeUnits } from '../../bundle/canonical.ts'
import type { Change } from '../../bundle/change.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import { groupsOf } from '../../rollout/groups.ts'

export interface LabMarks {
  /** Sorted by name. */
  readonly networks: readonly MarkedNetwork[]
  /** Sorted by name. */
  readonly hosts: readonly MarkedHost[]
}

/** Null: it is as it was. */
export type Mark = 'added' | 'removed' | 'changed' | null

export interface MarkedNetwork {
  readonly name: string
  readonly mark: Exclude<Mark, 'changed'>
}

export interface MarkedHost {
  readonly name: string
  /** The node that a guest stands on; null for a node. */
  readonly on: string | null
  /** Those in which something on the host needs or gives it an address. Sorted. */
  readonly networks: readonly string[]
  readonly mark: Mark
  /** Parts of which a file changes: "tinc.cluster". Sorted. */
  readonly parts: readonly string[]
}

/** `changes`: from the one rendering to the other. */
export function labMarks(before: Rendering, after: Rendering, changes: readonly Change[]): LabMarks {
  const [attachmentsBefore, attachmentsAfter] = [attachmentsIn(before), attachmentsIn(after)]
  const parts = new Map<string, Set<string>>()
  for (const { host, part } of changes) parts.set(host, (parts.get(host) ?? new Set()).add(part))
  const hosts = unionOf(Object.keys(before.hosts), Object.keys(after.hosts)).map((name): MarkedHost => {
    const [old, now] = [own(before.hosts, name), own(after.hosts, name)]
    const changed = [...(parts.get(name) ?? [])].toSorted(byCodeUnits)
    const on = (now ?? old)?.way.via[0] ?? null
    const isMoved = on !== (old?.way.via[0] ?? null)
    const mark = markOf(old !== undefined, now !== undefined) ?? (changed.length > 0 || isMoved ? 'changed' : null)
    const networks = [...((now === undefined ? attachmentsBefore : attachmentsAfter).get(name) ?? [])].toSorted(
      byCodeUnits,
    )
    return { name, on, networks, mark, parts: changed }
  })
  const [netsBefore, netsAfter] = [netsIn(attachmentsBefore), netsIn(attachmentsAfter)]
  const networks = unionOf(netsBefore, netsAfter).map((name) => ({
    name,
    mark: markOf(netsBefore.includes(name), netsAfter.includes(name)),
  }))
  return { networks, hosts }
}

function netsIn(attachments: ReadonlyMap<string, ReadonlySet<string>>): readonly string[] {
  return [...new Set([...attachments.values()].flatMap((names) => [...names]))]
}

function markOf(was: boolean, is: boolean): 'added' | 'removed' | null {
  return was === is ? null : is ? 'added' : 'removed'
}

/** By host, the networks that ids such as "net:cluster@pve1" tell of. */
function attachmentsIn(rendering: Rendering): ReadonlyMap<string, ReadonlySet<string>> {
  const attachments = new Map<string, Set<string>>()
  const hear = (id: string) => {
    const [, network, host] = /^net:([^@]+)@(.+)$/.exec(id) ?? []
    if (network !== undefined && host !== undefined)
      attachments.set(host, (attachments.get(host) ?? new Set()).add(network))
  }
  for (const { way } of Object.values(rendering.hosts)) for (const { net } of way.carriers ?? []) hear(net)
  for (const { members } of groupsOf(rendering).values())
    for (const { needs, provides } of members) for (const id of [...needs.flat(), ...provides]) hear(id)
  return attachments
}

function unionOf(a: readonly string[], b: readonly string[]): readonly string[] {
  return [...new Set([...a, ...b])].toSorted(byCodeUnits)
}

function own<T>(map: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(map, key) ? map[key] : undefined
}
