/**
 * Compares the SSH keys in the `cloudInit` of two versions of a lab, for the review and the deployment. A VM keeps the
 * data that it was created with, so a later edit neither grants nor revokes a key. Pure.
 */
import type { GuestCreationPlan, PerHost } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { describeSshKey, identifySshKey } from '../../../../renderers/shared/ssh-keys.ts'
import { inflect, joinWithAnd } from '../../../../renderers/shared/words.ts'
import { listCloudConfigKeys, type CloudConfigKey } from '../../definition/cloud-config-keys.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'

export interface CloudInitLogin {
  readonly account: string
  /** The key's name. */
  readonly key: string
  /** Such as "the VMs a and b". */
  readonly vms: string
}

type GuestKey = CloudConfigKey & { readonly guest: string }

/** The keys that have left the `cloudInit` of a VM that is still in the lab. `before` may have several versions of it. */
export function listDroppedCloudInitLogins(
  before: readonly GuestCreationPlan[],
  after: PerHost<GuestCreationPlan> = {},
): readonly CloudInitLogin[] {
  const earlier = Map.groupBy(before, ({ vmid }) => vmid)
  const dropped = Object.entries(after).flatMap(([guest, plan]) =>
    (earlier.get(plan.vmid) ?? []).flatMap((old) => subtractKeys(guest, old, plan)),
  )
  return groupLogins(dropped)
}

/** `granted` are the keys of new VMs, and `ignored` those that come too late. */
export function listAddedCloudInitLogins(
  before: readonly GuestCreationPlan[],
  after: PerHost<GuestCreationPlan> = {},
): Record<'granted' | 'ignored', readonly CloudInitLogin[]> {
  const earlier = new Map(before.map((plan) => [plan.vmid, plan]))
  const granted: GuestKey[] = []
  const ignored: GuestKey[] = []
  for (const [guest, plan] of Object.entries(after)) {
    const old = earlier.get(plan.vmid)
    const list = old === undefined && plan.existing !== true ? granted : ignored
    list.push(...subtractKeys(guest, plan, old))
  }
  return { granted: groupLogins(granted), ignored: groupLogins(ignored) }
}

export function describeDroppedCloudInitLogin({ account, key, vms }: CloudInitLogin): string {
  return [
    `The key ${key} is not revoked on ${vms}: it leaves "cloudInit", but still logs in to ${account} if the VM was created with it.`,
    `Remove it from that account's .ssh/authorized_keys.`,
    `Also remove it from snippets/quorate-VMID-vendor.yaml on every node, or cloud-init adds it again when the VM's name or addresses change.`,
  ].join(' ')
}

/** The keys that `one` gives the VM, and `other` does not list. */
function subtractKeys(guest: string, one: GuestCreationPlan, other?: GuestCreationPlan): readonly GuestKey[] {
  const [text = '', otherText = ''] = [one.vendorData?.text, other?.vendorData?.text]
  if (text === otherText) return []
  const listed = new Set(listCloudConfigKeys(otherText).map(identify))
  // On a managed VM, Proxmox VE's user data replaces the keys of the default account.
  const keys = listCloudConfigKeys(text).filter(({ user }) => user !== null || one.unmanaged === true)
  return keys.filter((each) => !listed.has(identify(each))).map((each) => ({ ...each, guest }))
}

const identify = ({ user, key }: CloudConfigKey): string => identifySshKey({ user: user ?? ':default', key })

function groupLogins(keys: readonly GuestKey[]): readonly CloudInitLogin[] {
  return [...Map.groupBy(keys, identify).values()].map((same) => {
    const { user, key } = same[0]!
    const guests = unique(same.map(({ guest }) => guest))
    return {
      account: user === null ? 'the default account' : sanitizeForDisplay(user) || 'an account',
      key: sanitizeForDisplay(describeSshKey(key)),
      vms: `the ${inflect(guests, 'VM')} ${joinWithAnd(guests)}`,
    }
  })
}
