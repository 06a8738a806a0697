/**
 * Proxmox VE derives a VM's cloud-init instance ID from its addresses and name servers, and cloud-init replaces the SSH host keys of every new instance. It prints
 * the new keys only once, on the console, where they are lost if a person or HA starts the VM. So the VM is set to keep its keys.
 */
import type { NewGuest } from '../../../../renderers/renderer.ts'
import { printed } from '../host/commands.ts'
import { runOn } from '../host/probe.ts'
import type { Session } from '../host/session.ts'

const script = [
  'folder=${QUORATE_ROOT-}/etc/cloud/cloud.cfg.d',
  '[ -d "$folder" ] || exit 0',
  'file=$folder/99-quorate-host-keys.cfg',
  'printf "%s\\n" "# Written by quorate: keep the SSH host keys when the address changes." "ssh_deletekeys: false" >"$file"',
  'chmod 644 "$file"',
  'sync "$file" "$folder"',
].join('; ')

/** Does nothing on a VM without cloud-init. Throws a FailureError if the VM does not answer or the file cannot be written. */
export async function keepHostKeys(session: Session, vm: string): Promise<void> {
  for (const answer of await runOn(vm, session, [['sh', '-ec', script]]))
    printed(vm, `writing /etc/cloud/cloud.cfg.d/99-quorate-host-keys.cfg on ${vm}`, answer)
}

/** $1 VMID, then the keys. The file is the one that capture_host_keys in create-guest.sh writes. */
const saveKeys =
  'file=${QUORATE_ROOT-}/etc/pve/quorate/guests/$1.keys; shift; mkdir -p "${file%/*}"; printf "%s\\n" "$@" >"$file.new"; mv -f "$file.new" "$file"'

/** Saves the VM's public host keys on its node, because a key that a person pinned is bound to the old address. Throws a FailureError. */
export async function saveHostKeys(
  session: Session,
  vm: string,
  { node, vmid }: Pick<NewGuest, 'node' | 'vmid'>,
): Promise<void> {
  const [read] = await runOn(vm, session, [['sh', '-c', 'cat "${QUORATE_ROOT-}"/etc/ssh/ssh_host_*_key.pub']])
  const keys = read?.stdout.match(/^(?:ssh|ecdsa)-[\w-]+ [\w+/=]+/gm) ?? []
  if (keys.length === 0) return
  for (const answer of await runOn(node, session, [['sh', '-ec', saveKeys, 'sh', String(vmid), ...keys]]))
    printed(node, `saving the SSH host keys of ${vm}`, answer)
}
