/** What keeps a guest from being created, as far as the lab decides it. A run and a review use these rules. Pure. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { refused, type FailureError } from '../../failure.ts'
import { formatGuestLabel } from '../guest-kinds.ts'

type Identity = Pick<GuestCreationPlan, 'tool' | 'vmid'>

export interface IdentityChange {
  readonly host: string
  readonly previous: Identity
  readonly next: Identity
}

export function isSameIdentity(one: Identity, other: Identity): boolean {
  return one.vmid === other.vmid && one.tool === other.tool
}

export function identityChangedError(changes: readonly IdentityChange[]): FailureError {
  const messages = changes.map(
    ({ host, previous, next }) =>
      `${host} is ${formatGuestLabel(previous)} and cannot be changed to ${formatGuestLabel(next)}`,
  )
  return refused('guest-conflict', changes.map(({ host }) => host).join(', '), {
    what: messages.join('; '),
    next: `restore the previous VMID and type; to start again with the new ones, first deploy  destroy: ${changes[0]?.host}  in that file; or use a different name to create a new guest alongside the old one`,
  })
}

interface ManualPackages {
  readonly host: string
  readonly names: readonly string[]
}

/**
 * The packages that a new guest needs, and that quorate may not install. The user cannot install them before the guest
 * exists, so the run would fail halfway. Null if there are none.
 */
export function findManualPackages({ hosts, packages }: LabRendering, host: string): ManualPackages | null {
  const names = hosts[host]?.parts.flatMap(({ needs }) => Object.keys(needs.packages)) ?? []
  return packages === 'install' || names.length === 0 ? null : { host, names: unique(names).toSorted() }
}

export function manualPackagesError(needing: readonly ManualPackages[]): FailureError {
  return refused('prerequisite-missing', needing.map(({ host }) => host).join(', '), {
    what: needing.map(({ host, names }) => `${host} would be created and needs ${names.join(', ')}`).join('; '),
    next: 'write  packages: install  in lab.yaml and deploy again',
  })
}
