/** Renders the peers' wg-quick profiles, one per peer and node, and describes changes of their access and profiles. */
import { isDeepStrictEqual } from 'node:util'
import {
  listNodes,
  template,
  defineEffect,
  setDifference,
  type ClientProfile,
  type Lab,
  type LabEffect,
} from '../../renderer.ts'
import { unique } from '../../shared/collections.ts'
import { resolveRemoteAccess, type PeerAccess, type PeerPorts } from './access.ts'
import { listSubnets, mergeSpans } from './address-set.ts'
import { findNodeEndpoint, formatEndpoint, nodeKeyPlaceholder } from './tunnel.ts'
import profile from './profile.njk'
import { findAddressesViaNode, toHostPrefix } from './settings.ts'

export function renderPeerProfiles(lab: Lab): readonly ClientProfile[] {
  const access = resolveRemoteAccess(lab)
  if (access === null) return []
  const { tunnel, peers, dns } = access
  const dnsEntries = dns.targets.length === 0 || lab.domain === null ? dns.targets : [...dns.targets, lab.domain]
  return peers.flatMap(({ name, publicKey, addresses, grants }) =>
    listNodes(lab).map((node): ClientProfile => {
      const reached = [dns, ...grants].flatMap((grant) => findAddressesViaNode(tunnel, grant, node.name))
      const nodeKey = nodeKeyPlaceholder(node.name, tunnel.keys, 'public')
      const values = {
        lab: lab.name,
        name,
        node: node.name,
        addresses: addresses.map(toHostPrefix),
        dns: dnsEntries,
        mtu: tunnel.mtu,
        nodeKey,
        endpoint: formatEndpoint(findNodeEndpoint(lab, tunnel, node)),
        allowed: listSubnets(mergeSpans(reached)),
      }
      return { client: name, publicKey, node: node.name, nodeKey, text: template(profile, values) }
    }),
  )
}

const granted = defineEffect('peer-access-granted', 'notice', 'Grants VPN access to', 'peer')
const revoked = defineEffect('peer-access-revoked', 'notice', 'Revokes VPN access of', 'peer')
const keyReplaced = defineEffect('peer-key-replaced', 'notice', 'Replaces the VPN key of', 'peer')
const profilesChanged = defineEffect('peer-profiles-changed', 'notice', 'Changes the VPN profiles of', 'peer')

export function describePeerChanges(before: Lab, after: Lab): readonly LabEffect[] {
  const [oldPeers = [], peers = []] = [before, after].map((lab) => resolveRemoteAccess(lab)?.peers)
  const [oldProfiles = [], profiles = []] = [before, after].map(renderPeerProfiles)
  const names = unique([...oldPeers, ...peers].map(({ name }) => name))
  const effects: LabEffect[] = []
  for (const name of names) {
    const [old, next] = [oldPeers, peers].map((all) => all.find((peer) => peer.name === name))
    const gained = setDifference(describeGrants(next), describeGrants(old)).join('; ')
    const lost = setDifference(describeGrants(old), describeGrants(next)).join('; ')
    if (gained !== '') effects.push(granted(name, `${name} can reach ${gained}.`))
    if (lost !== '') effects.push(revoked(name, `${name} loses its access to ${lost}, including open connections.`))
    if (old === undefined || next === undefined) continue
    if (old.publicKey !== next.publicKey) effects.push(keyReplaced(name, `Another key gets the access of ${name}.`))
    const texts = (all: readonly ClientProfile[]) => all.filter(({ client }) => client === name).map(({ text }) => text)
    if (!isDeepStrictEqual(texts(oldProfiles), texts(profiles)))
      effects.push(profilesChanged(name, `After the deployment, print the new profiles with: quorate peer ${name}`))
  }
  return effects
}

function describeGrants(peer: PeerAccess | undefined): readonly string[] {
  return (peer?.grants ?? []).flatMap(({ targets, ports }) => targets.map((target) => target + describePorts(ports)))
}

function describePorts(ports: PeerPorts | null): string {
  if (ports === null) return ''
  const labels = (['tcp', 'udp'] as const).flatMap((protocol) =>
    ports[protocol].map((port) => `${protocol} ${[port].flat().join('–')}`),
  )
  return ` (${labels.join(', ')})`
}
