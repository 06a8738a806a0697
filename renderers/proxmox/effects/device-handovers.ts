/**
 * Warns about a device of a node that one VM gives up in the same commit in which another gets it. No order of steps is
 * enough for that: a swap has none, a postponed restart keeps the device, and `deploy` refuses a disk that is attached.
 */
import { defineEffect, type LabEffect } from '../../renderer.ts'
import { doClaimsOverlap, listGuestClaims, type GuestClaim } from '../../shared/guests/node-ties.ts'
import type { VmOrContainerHost } from '../guests/select-guests.ts'
import type { GuestBeforeAndAfter } from './guest-pairs.ts'

const handedOver = defineEffect('guest-device-in-use', 'notice', 'Needs two commits to move a device to', 'guest')

export function describeDeviceHandovers(pairs: readonly GuestBeforeAndAfter[]): readonly LabEffect[] {
  const released = pairs.flatMap(({ old, next }) => listOwnClaims(old, next))
  return pairs
    .flatMap(({ old, next }) => listOwnClaims(next, old))
    .flatMap(({ host, claim }) =>
      released.flatMap(({ host: { name, guest }, claim: other }) => {
        const isConflict = doClaimsOverlap(claim, other) && (claim.isExclusive || other.isExclusive)
        if (!isConflict || guest.node !== host.guest.node || guest.vmid === host.guest.vmid) return []
        const first = guest.create?.restart === false ? `, deploy and reboot ${name}` : ' and deploy'
        const detail = `${host.name} may get ${claim.tie?.what} while ${name} still has it, and then the deployment fails. Use two commits: remove it from ${name}${first}, then add it to ${host.name}.`
        return handedOver(host.name, detail)
      }),
    )
}

/** The claims that one version of a guest has, and the other lacks. */
function listOwnClaims(
  host: VmOrContainerHost | undefined,
  other: VmOrContainerHost | undefined,
): readonly { readonly host: VmOrContainerHost; readonly claim: GuestClaim }[] {
  if (host?.guest.type !== 'vm') return []
  const kept = other?.guest.node === host.guest.node ? listGuestClaims(other) : []
  return listGuestClaims(host)
    .filter((claim) => !kept.some(({ resource, id }) => resource === claim.resource && id === claim.id))
    .map((claim) => ({ host, claim }))
}
