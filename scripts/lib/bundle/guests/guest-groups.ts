/**
 * Models the dependency of guests on their nodes as groups. The planner can then see which guests lose a network if a
 * node or its VPN goes down.
 */
import {
  networkAttachmentId,
  type Group,
  type Host,
  type Lab,
  type GroupMember,
} from '../../../../renderers/renderer.ts'
import { findUplinkNetwork } from '../../../../renderers/shared/network/guest-networks.ts'

/**
 * One group per guest, with a member for each of the guest's networks. These groups never block a
 * rollout, because their minimum is 0 and they have no probes.
 */
export function buildGuestNetworkDependencyGroups(lab: Lab): readonly Group[] {
  return Object.values(lab.hosts)
    .filter((host) => host.guest !== null)
    .map((guest) => ({
      id: `guest@${guest.name}`,
      kind: 'pool',
      minimum: 0,
      soakSeconds: 0,
      members: attachmentMembers(lab, guest),
      agree: [],
    }))
}

function attachmentMembers(lab: Lab, guest: Host): readonly GroupMember[] {
  const node = lab.hosts[guest.guest?.node ?? '']
  return Object.keys(guest.addresses).flatMap((network) => {
    const uplink = node === undefined ? null : findUplinkNetwork(lab, node, network)
    if (node === undefined || uplink === null) return []
    return {
      id: `guest.${network}@${guest.name}`,
      host: guest.name,
      votes: 1,
      needs: [[networkAttachmentId(uplink, node.name)]],
      provides: [networkAttachmentId(network, guest.name)],
      up: [],
    }
  })
}
