/** Names the SSH keys that enter or leave the `cloudInit` of a VM, and the password logins of a new VM. Pure. */
import { defineEffect, type LabEffect } from '../../../renderers/renderer.ts'
import { asMap } from '../../../renderers/shared/collections.ts'
import { sanitizeForDisplay } from '../../../renderers/shared/display-value.ts'
import {
  describeDroppedCloudInitLogin,
  listAddedCloudInitLogins,
  listDroppedCloudInitLogins,
} from '../bundle/guests/cloud-init-logins.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { parseYaml } from '../definition/yaml/parse-yaml.ts'

const granted = defineEffect('access-granted', 'info', 'Grants SSH access to', 'account', false)
const notGranted = defineEffect('edit-ignored', 'notice', 'Cannot grant SSH access to', 'account')
const notRevoked = defineEffect('access-kept', 'notice', 'Cannot revoke SSH access for', 'account')
const passwordsAllowed = defineEffect('passwords-allowed', 'unprotected', 'Allows SSH password login on', 'host', false)
const unlocked = defineEffect('access-granted', 'info', 'Unlocks a password on', 'guest', false)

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
    ...Object.entries(after.guests ?? {}).flatMap(([name, { vmid, existing, vendorData }]) =>
      vendorData === undefined || existing === true || old.some((each) => each.vmid === vmid)
        ? []
        : describePasswordLogins(name, vendorData.text),
    ),
  ]
}

/** cloud-init reads YAML 1.1, in which "yes" and "no" are booleans. */
function describePasswordLogins(vm: string, text: string): readonly LabEffect[] {
  const { ssh_pwauth: allowsPasswords, user, users } = asMap(parseYaml(text).value)
  const effects: LabEffect[] = []
  if (/^(?:true|yes|on|1)$/i.test(String(allowsPasswords)))
    effects.push(passwordsAllowed(vm, `"cloudInit" turns on SSH password login on the VM ${vm} when it is created.`))

  const named = Object.entries(asMap(users)).map(([name, entry]) => ({ name, ...asMap(entry) }))
  for (const entry of [user, ...(Array.isArray(users) ? (users as readonly unknown[]) : named)]) {
    const { name, lock_passwd: isLocked } = asMap(entry)
    if (!/^(?:false|no|off|0)$/i.test(String(isLocked))) continue
    const account = typeof name === 'string' ? sanitizeForDisplay(name) : 'the default account'
    effects.push({
      ...unlocked(vm, `"cloudInit" unlocks the password of ${account} on the VM ${vm}.`),
      secondary: true,
    })
  }
  return effects
}
