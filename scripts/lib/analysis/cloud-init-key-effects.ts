/** Names the SSH keys that enter or leave the `cloudInit` of a VM. Pure. */
import { defineEffect, type LabEffect } from '../../../renderers/renderer.ts'
import {
  describeDroppedCloudInitLogin,
  listAddedCloudInitLogins,
  listDroppedCloudInitLogins,
} from '../bundle/guests/cloud-init-logins.ts'
import type { LabRendering } from '../bundle/rendering.ts'

const granted = defineEffect('access-granted', 'info', 'Grants SSH access to', 'account', false)
const notGranted = defineEffect('edit-ignored', 'notice', 'Cannot grant SSH access to', 'account')
const notRevoked = defineEffect('access-kept', 'notice', 'Cannot revoke SSH access for', 'account')

export function describeCloudInitKeys({
  before,
  after,
}: Record<'before' | 'after', LabRendering>): readonly LabEffect[] {
  const old = Object.values(before.guests ?? {})
  const added = listAddedCloudInitLogins(old, after.guests)
  return [
    ...added.granted.map(({ account, key, vms }): LabEffect => {
      const detail = `"cloudInit" lets the key ${key} log in to ${account} on ${vms}. Removing it there later does not revoke it.`
      return { ...granted(account, detail), secondary: true }
    }),
    ...added.ignored.map(({ account, key, vms }) =>
      notGranted(
        account,
        `The key ${key} enters "cloudInit" for ${account} on ${vms}, but only works if the VM is created with it. For an existing VM, list it in services/sshd.yaml or, with "os: other", add it by hand.`,
      ),
    ),
    ...listDroppedCloudInitLogins(old, after.guests).map((login) =>
      notRevoked(login.account, describeDroppedCloudInitLogin(login)),
    ),
  ]
}
