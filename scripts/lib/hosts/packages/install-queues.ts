import type { LabRendering } from '../../bundle/rendering.ts'
import { findConnectedComponents } from '../../rollout/connected-components.ts'
import type { Rollout } from '../../rollout/rollout.ts'

/** Splits the hosts into queues that may run concurrently. The hosts within a queue run one after another. */
export function buildPackageInstallQueues(
  hosts: readonly string[],
  { hosts: bundles }: Pick<LabRendering, 'hosts'>,
  { waves }: Pick<Rollout, 'waves'>,
): readonly (readonly string[])[] {
  const written = waves.flat().flatMap(({ writes }) => writes.map(({ host }) => host))
  const position = (host: string) => (written.includes(host) ? written.indexOf(host) : written.length)
  const inOrder = hosts.toSorted((a, b) => position(a) - position(b))
  const groups = hosts.flatMap((host) => bundles[host]?.groups ?? [])
  const peers = groups.map(({ members }) => members.map((member) => member.host))
  const queueHead = findConnectedComponents(inOrder, peers)
  const heads = inOrder.filter((host) => queueHead(host) === host)
  return heads.map((head) => inOrder.filter((host) => queueHead(host) === head))
}
