/**
 * Proxmox VE derives a VM's cloud-init instance ID from its addresses and name servers, and cloud-init replaces the SSH host keys of every new instance. It prints
 * the new keys only once, on the console, where they are lost if a person or HA starts the VM. So the VM is set to keep its keys.
 */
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
