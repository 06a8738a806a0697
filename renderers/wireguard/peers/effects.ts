/** Describes who gains or loses access, and whose profiles stop matching the lab. */
import { isDeepStrictEqual } from 'node:util'
import { defineEffect, setDifference, type Lab, type LabEffect } from '../../renderer.ts'
import { unique } from '../../shared/collections.ts'
import { resolveRemoteAccess, type PeerAccess, type PeerPorts } from './access.ts'
import { renderPeerProfiles } from './profiles.ts'

const granted = defineEffect('peer-access-granted', 'notice', 'Grants VPN access to', 'peer')
const revoked = defineEffect('peer-access-revoked', 'notice', 'Revokes VPN access of', 'peer')
const keyReplaced = defineEffect('peer-key-replaced', 'notice', 'Replaces the VPN key of', 'peer')
const profilesChanged = defineEffect('peer-profiles-changed', 'notice', 'Changes the VPN profiles of', 'peer')

export function describePeerChanges(before: Lab, after: Lab): readonly LabEffect[] {
  const [oldPeers = [], peers = []] = [before, after].map((lab) => resolveRemoteAccess(lab)?.peers)
  const [oldProfiles = [], profiles = []] = [before, after].map(renderPeerProfiles)
  const names = unique([...oldPeers, ...peers].map(({ name }) => name))
  return names.flatMap((name) => {
    const [old, next] = [oldPeers, peers].map((all) => all.find((peer) => peer.name === name))
    const gained = setDifference(describeGrants(next), describeGrants(old)).join('; ')
    const lost = setDifference(describeGrants(old), describeGrants(next)).join('; ')
    const [oldTexts, texts] = [oldProfiles, profiles].map((all) =>
      all.filter(({ client }) => client === name).map(({ text }) => text),
    )
    const isExistingPeer = old !== undefined && next !== undefined
    return [
      gained !== '' && granted(name, `${name} can reach ${gained}.`),
      lost !== '' && revoked(name, `${name} loses its access to ${lost}, including open connections.`),
      isExistingPeer &&
        old.publicKey !== next.publicKey &&
        keyReplaced(name, `Another key gets the access of ${name}.`),
      isExistingPeer &&
        !isDeepStrictEqual(oldTexts, texts) &&
        profilesChanged(name, `After the deployment, print the new profiles with: quorate peer ${name}`),
    ].filter((effect) => effect !== false)
  })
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
