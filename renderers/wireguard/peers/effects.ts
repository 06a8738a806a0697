/** Describes changes of the peers' access and of their profiles. */
import { isDeepStrictEqual } from 'node:util'
import { defineEffect, setDifference, type ClientProfile, type Lab, type LabEffect } from '../../renderer.ts'
import { unique } from '../../shared/collections.ts'
import { joinWithAnd } from '../../shared/words.ts'
import {
  resolveRemoteAccess,
  listHostAddresses,
  listTargetAddresses,
  type PeerAccess,
  type PeerPorts,
} from './access.ts'
import { createAddressSet, hasOverlap } from './address-set.ts'
import { renderPeerProfiles } from './profiles.ts'
import type { PeerInterfaceSettings } from './settings.ts'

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
    const [oldReach, reach] = [listReach(before, old), listReach(after, next)]
    const gained = describeDifference(reach, oldReach, before)
    const lost = describeDifference(oldReach, reach, after)
    if (gained !== '') effects.push(granted(name, `${name} can reach ${gained}.`))
    if (lost !== '') effects.push(revoked(name, `${name} loses its access to ${lost}, including open connections.`))
    if (old === undefined || next === undefined) continue

    if (old.publicKey !== next.publicKey) {
      const access = describeDifference(reach, [], before)
      effects.push(keyReplaced(name, `Another key gets the access of ${name} to ${access}. The old key stops working.`))
    }
    const texts = (all: readonly ClientProfile[]) => all.filter(({ client }) => client === name).map(({ text }) => text)
    if (!isDeepStrictEqual(texts(oldProfiles), texts(profiles)))
      effects.push(
        profilesChanged(
          name,
          `The VPN profiles of ${name} change. After the deployment, print the new profiles with: quorate peer ${name}`,
        ),
      )
  }
  return effects
}

/** One target of a peer's "reach". */
interface Reach {
  readonly target: string
  /** Such as " on tcp 22". Empty for all ports. */
  readonly ports: string
  /** The lab's hosts that have an address in the target. */
  readonly hosts: readonly string[]
}

function listReach(lab: Lab, peer: PeerAccess | undefined): readonly Reach[] {
  return (peer?.grants ?? []).flatMap(({ targets, ports }) =>
    targets.map((target) => ({ target, ports: describePorts(ports), hosts: listHostsIn(lab, target) })),
  )
}

function listHostsIn(lab: Lab, target: string): readonly string[] {
  const addresses = createAddressSet(listTargetAddresses(lab, target))
  return Object.values(lab.hosts)
    .filter((host) => createAddressSet(listHostAddresses(host)).some((span) => hasOverlap(addresses, span)))
    .map(({ name }) => name)
}

/**
 * What `one` reaches and `other` does not. A host can enter a target that both have, for example by getting a tag. A
 * host that `otherLab` lacks is left out there, because every new guest in a network would be listed.
 */
function describeDifference(one: readonly Reach[], other: readonly Reach[], otherLab: Lab): string {
  const texts = one.flatMap(({ target, ports, hosts }) => {
    const same = other.find((each) => each.target === target && each.ports === ports)
    if (same === undefined) {
      const members = setDifference(hosts, [target])
      return [`${target}${members.length === 0 ? '' : ` (${members.join(', ')})`}${ports}`]
    }
    const moved = setDifference(hosts, same.hosts).filter((host) => Object.hasOwn(otherLab.hosts, host))
    return moved.length === 0 ? [] : [`${moved.join(', ')}${ports}`]
  })
  return unique(texts).join('; ')
}

function describePorts(ports: PeerPorts | null): string {
  if (ports === null) return ''
  const labels = (['tcp', 'udp'] as const).flatMap((protocol) =>
    ports[protocol].map((port) => `${protocol} ${[port].flat().join('–')}`),
  )
  return ` on ${joinWithAnd(labels)}`
}

/** For `Renderer.revokedAccess`. A node's settings have only the rules, so they cannot name a lost target. */
export function listRevokedPeers(before?: PeerInterfaceSettings, after?: PeerInterfaceSettings): readonly string[] {
  return (before?.peers ?? []).flatMap(({ name, publicKey }) => {
    const next = after?.peers.find((peer) => peer.name === name)
    if (next === undefined) return [`the peer ${name} can still connect`]
    if (next.publicKey !== publicKey) return [`the old key of the peer ${name} can still connect`]
    const lostRules = setDifference(before?.accepts ?? [], after?.accepts ?? [])
    return lostRules.some((rule) => rule.endsWith(`comment "${name}"`))
      ? [`the peer ${name} still has its earlier access`]
      : []
  })
}
