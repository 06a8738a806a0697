/**
 * Configures a VM to keep its SSH host keys. Proxmox VE derives the cloud-init instance ID from the VM's addresses and
 * name servers, and cloud-init regenerates the host keys for every new instance. It prints the new keys only once, on
 * the console, so they are lost if a person or HA starts the VM.
 */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { requireCommandSuccess } from '../../hosts/command-runner.ts'
import { runBatchedHostCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import { runChangingHostCommand } from '../../hosts/client/commands.ts'

const keepKeysScript = [
  'folder=${QUORATE_ROOT-}/etc/cloud/cloud.cfg.d',
  '[ -d "$folder" ] || exit 0',
  'file=$folder/99-quorate-host-keys.cfg',
  'printf "%s\\n" "# Written by quorate: keep the SSH host keys when the address changes." "ssh_deletekeys: false" >"$file"',
  'chmod 644 "$file"',
  'sync "$file" "$folder"',
].join('; ')

/**
 * Does nothing on a VM without cloud-init. Throws a FailureError if the VM does not respond or the file cannot be
 * written.
 */
export async function disableHostKeyRegeneration(session: Session, vm: string): Promise<void> {
  const result = await runChangingHostCommand(session, vm, ['sh', '-ec', keepKeysScript])
  requireCommandSuccess(vm, `writing /etc/cloud/cloud.cfg.d/99-quorate-host-keys.cfg on ${vm}`, result)
}

/** Arguments: the VMID, then the keys. Writes the same file as capture_host_keys in create-guest.sh. */
const saveKeysScript =
  'file=${QUORATE_ROOT-}/etc/pve/quorate/guests/$1.keys; shift; mkdir -p "${file%/*}"; printf "%s\\n" "$@" >"$file.new"; mv -f "$file.new" "$file"'

/**
 * Saves the VM's public host keys on its node, because a manually pinned key is tied to the old address. Throws a
 * FailureError on failure.
 */
export async function saveVmSshHostKeysOnNode(
  session: Session,
  vm: string,
  { node, vmid }: Pick<GuestCreationPlan, 'node' | 'vmid'>,
): Promise<void> {
  const [read] = await runBatchedHostCommands(vm, session, [
    ['sh', '-c', 'cat "${QUORATE_ROOT-}"/etc/ssh/ssh_host_*_key.pub'],
  ])
  const keys = read?.stdout.match(/^(?:ssh|ecdsa)-[\w-]+ [\w+/=]+/gm) ?? []
  if (keys.length === 0) return
  const result = await runChangingHostCommand(session, node, ['sh', '-ec', saveKeysScript, 'sh', String(vmid), ...keys])
  requireCommandSuccess(node, `saving the SSH host keys of ${vm}`, result)
}
