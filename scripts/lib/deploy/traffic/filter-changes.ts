/** Finds the hosts whose packet filter a rollout changes. Pure. */
import type { PacketFilter, Renderer } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'

export interface PacketFilterChange {
  readonly host: string
  /** Null if the host had no filter before. */
  readonly before: PacketFilter | null
  readonly after: PacketFilter
  /** The parts of the filter that have a step on this host. */
  readonly parts: readonly string[]
}

export function findPacketFilterChanges(
  { rollout, before, target }: RolloutState,
  renderer: Renderer,
): readonly PacketFilterChange[] {
  const parts = new Map<string, readonly string[]>()
  for (const { service, part, writes } of rollout.waves.flat()) {
    if (service === renderer.service) for (const { host } of writes) parts.set(host, [...(parts.get(host) ?? []), part])
  }
  return [...parts].flatMap(([host, changed]) => {
    const after = packetFilterFromHostBundle(target.hosts[host], renderer)
    return after === null
      ? []
      : [{ host, before: packetFilterFromHostBundle(before[host], renderer), after, parts: changed }]
  })
}

/** Returns null if the bundle has no filter, or if an interrupted run did not install the part that closes ports. */
export function packetFilterFromHostBundle(
  bundle: HostConfigBundle | undefined,
  renderer: Renderer,
): PacketFilter | null {
  const settings = bundle?.services[renderer.service]?.settings
  const filter = settings === undefined ? undefined : renderer.packetFilter?.(settings)
  return filter !== undefined && bundle?.parts.some(({ id }) => id === filter.closingPart) === true ? filter : null
}
