/**
 * A secret that several hosts share cannot be changed one host at a time, because hosts with different values cannot
 * communicate.
 */
import type { Id, LockstepMove } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { PlanRefusal } from '../rollout.ts'
import { unsafeChangeRefusal } from '../refusals.ts'

interface SecretUse {
  readonly host: string
  readonly part: string
  readonly fingerprint: string
  /** The file is in /etc/pve, where one write changes it on all nodes. */
  readonly isClusterWide: boolean
}

/**
 * Refuses to change a secret that several hosts use before or after the change, such as a VRRP password or the two
 * halves of a VPN key. The change is allowed if one of the `moves` switches all those hosts together. Returns null if
 * there is nothing to refuse.
 */
export function findMultiHostSecretChangeRefusal(
  before: LabRendering,
  after: LabRendering,
  service: string,
  moves: readonly LockstepMove[],
): PlanRefusal | null {
  for (const { id, firstUse, all } of findChangedSecrets(before, after, service)) {
    // A certificate can change one host at a time, because hosts present it only to clients and not to each other.
    if (after.secrets[id]?.kind === 'certificate-and-key') continue
    if (all.every(({ isClusterWide }) => isClusterWide)) continue
    const hosts = unique(all.map(({ host }) => host))
    const isLockstep = moves.some((move) =>
      all.every(({ host, part }) => part === move.part && Object.hasOwn(move.effects, host)),
    )
    if (hosts.length < 2 || isLockstep) continue
    const names = hosts.toSorted().join(', ')
    const why = `the secret ${id}, which ${names} share, has changed, and hosts with the old value cannot communicate with hosts that have the new one`
    const manual = `If the secret was only re-encrypted, restore the old ciphertext. Changing it interrupts ${service}: put the new value on ${names} manually, restart ${service} on all of them at once, then run: quorate deploy --adopt --apply`
    return unsafeChangeRefusal({ ...firstUse, service }, why, manual)
  }
  return null
}

/** The service's secrets whose ciphertext changed on a host that already had them. */
export function changedSecretIds(before: LabRendering, after: LabRendering, service: string): ReadonlySet<Id> {
  return new Set(findChangedSecrets(before, after, service).map(({ id }) => id))
}

interface ChangedSecret {
  readonly id: Id
  /** One of the places that use the changed secret. */
  readonly firstUse: SecretUse
  /** All places that use the secret, before and after the change. */
  readonly all: readonly SecretUse[]
}

/**
 * Sorted by id. A changed ciphertext counts as a changed value, because the two cannot be told apart without the key.
 */
function findChangedSecrets(before: LabRendering, after: LabRendering, service: string): readonly ChangedSecret[] {
  const old = secretUses(before, service)
  const next = secretUses(after, service)
  return [...next.keys()].toSorted().flatMap((id) => {
    const [oldUses = [], newUses = []] = [old.get(id), next.get(id)]
    const firstUse = newUses.find(({ host, fingerprint }) =>
      oldUses.some((use) => use.host === host && use.fingerprint !== fingerprint),
    )
    return firstUse === undefined ? [] : [{ id, firstUse, all: [...oldUses, ...newUses] }]
  })
}

function secretUses(rendering: LabRendering, service: string): ReadonlyMap<Id, readonly SecretUse[]> {
  const found = new Map<Id, SecretUse[]>()
  for (const { host, parts } of Object.values(rendering.hosts)) {
    for (const part of parts.filter((candidate) => candidate.service === service)) {
      for (const { secrets, store } of part.files) {
        const use = { host, part: part.id, isClusterWide: store === 'pmxcfs' }
        for (const [id, fingerprint] of Object.entries(secrets))
          found.set(id, [...(found.get(id) ?? []), { ...use, fingerprint }])
      }
    }
  }
  return found
}
