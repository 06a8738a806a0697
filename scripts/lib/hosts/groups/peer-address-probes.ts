/**
 * Selects the probes that contain a peer's address. Hosts change one after another, so each peer must be probed at its
 * current address.
 */
import type { GroupMember, Probe } from '../../../../renderers/renderer.ts'
import type { RolloutProgressLookup } from './rollout-progress.ts'

/**
 * Returns `member` with the probes that match its peers' current addresses. `before` and `after` are the member's old
 * and new definitions. The member does not probe a peer that is partly updated or was updated first, because that peer
 * probes the member instead.
 */
export function updatePeerAddressProbes(
  member: GroupMember,
  before: GroupMember | undefined,
  after: GroupMember | undefined,
  position: Pick<RolloutProgressLookup, 'isUpdated' | 'isTouched'>,
): GroupMember {
  const [old, next] = [addressProbesByPeer(before), addressProbesByPeer(after)]
  const moved = [...old].filter(
    ([peer, { run }]) => next.get(peer)?.run.every((arg, index) => arg === run[index]) === false,
  )
  if (moved.length === 0) return member
  const probes = moved.flatMap(([peer, probe]) => {
    if (position.isUpdated(peer)) return position.isUpdated(member.host) ? (next.get(peer) ?? []) : []
    return position.isTouched(peer) ? [] : probe
  })
  const peers = new Set(moved.map(([peer]) => peer))
  return { ...member, up: [...member.up.filter((probe) => !peers.has(addressedPeer(probe) ?? '')), ...probes] }
}

function addressProbesByPeer(member: GroupMember | undefined): ReadonlyMap<string, Probe> {
  return new Map(
    (member?.up ?? []).flatMap((probe) => {
      const peer = addressedPeer(probe)
      return peer === null ? [] : [[peer, probe] as const]
    }),
  )
}

/** The peer whose address the probe contains, or null if it contains none. */
function addressedPeer({ addressed, peers = [] }: Probe): string | null {
  return addressed === true ? (peers[0] ?? null) : null
}
