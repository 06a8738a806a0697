/** Says which nodes gain or lose access to the VPNs between the nodes. */
import { defineEffect, setDifference, type Lab, type LabEffect } from '../../renderer.ts'
import { getOwn } from '../collections.ts'
import { listNodes, serviceDefinition } from '../model/lab.ts'
import type { VpnConfigForOneHost } from './vpn.ts'

const granted = defineEffect('access-granted', 'notice', 'Grants VPN access to', 'node')
const revoked = defineEffect('access-revoked', 'notice', 'Revokes VPN access of', 'node')

/** Covers the VPNs that both labs have. A new VPN only connects nodes that reach each other already. */
export function describeVpnMemberChanges(service: string, before: Lab, after: Lab): readonly LabEffect[] {
  const listVpns = (lab: Lab) => Object.keys(serviceDefinition<{ networks?: object }>(lab, service)?.networks ?? {})
  const effects: LabEffect[] = []

  for (const network of listVpns(after).filter((name) => listVpns(before).includes(name))) {
    const [old = [], next = []] = [before, after].map((lab) => listNodes(lab, network).map(({ name }) => name))
    const others = next.filter((node) => old.includes(node)).join(', ')
    if (others === '') continue
    for (const node of setDifference(next, old))
      effects.push(granted(node, `${node} can reach ${others} over the VPN ${network}.`))
    for (const node of setDifference(old, next))
      effects.push(revoked(node, `${node} can no longer reach ${others} over the VPN ${network}.`))
  }

  // The headline already says that such a node is added or removed.
  const isInBothLabs = (node: string) => Object.hasOwn(before.hosts, node) && Object.hasOwn(after.hosts, node)
  return effects.map((effect) => (isInBothLabs(effect.subject) ? effect : { ...effect, secondary: true }))
}

type HostVpns = { readonly vpns: Readonly<Record<string, VpnConfigForOneHost>> }

/** For `Renderer.revokedAccess`. */
export function listRevokedVpnMembers(before?: HostVpns, after?: HostVpns): readonly string[] {
  const listPeers = (vpn?: VpnConfigForOneHost) => vpn?.peers.map(({ host }) => host) ?? []
  return Object.entries(before?.vpns ?? {}).flatMap(([network, vpn]) =>
    setDifference(listPeers(vpn), listPeers(getOwn(after?.vpns ?? {}, network))).map(
      (node) => `${node} can still connect to the VPN ${network}`,
    ),
  )
}
