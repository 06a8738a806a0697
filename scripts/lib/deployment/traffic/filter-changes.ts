/** The hosts whose packet filter a rollout changes. Pure. */
import type { PacketFilter, Renderer } from '../../../../renderers/renderer.ts'
import type { Bundle } from '../../bundle/rendering.ts'
import type { Course } from '../step/course.ts'

export interface FilterChange {
  readonly host: string
  /** Null: the host's first filter. */
  readonly before: PacketFilter | null
  readonly after: PacketFilter
  /** The parts of the filter that have a step on this host. */
  readonly parts: readonly string[]
}

export function filterChanges({ rollout, before, target }: Course, renderer: Renderer): readonly FilterChange[] {
  const parts = new Map<string, readonly string[]>()
  for (const { service, part, writes } of rollout.waves.flat()) {
    if (service === renderer.service) for (const { host } of writes) parts.set(host, [...(parts.get(host) ?? []), part])
  }
  return [...parts].flatMap(([host, changed]) => {
    const after = packetFilterIn(target.hosts[host], renderer)
    return after === null ? [] : [{ host, before: packetFilterIn(before[host], renderer), after, parts: changed }]
  })
}

/** Null if the bundle has no filter, also if an interrupted run has not installed its closing part. */
export function packetFilterIn(bundle: Bundle | undefined, renderer: Renderer): PacketFilter | null {
  const settings = bundle?.services[renderer.service]?.settings
  const filter = settings === undefined ? undefined : renderer.packetFilter?.(settings)
  return filter !== undefined && bundle?.parts.some(({ id }) => id === filter.closingPart) === true ? filter : null
}
