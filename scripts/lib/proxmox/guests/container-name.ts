/** Gives a running container its new host name. Proxmox VE would do that only at its next start (pve-container 6.1.10, Setup/Base.pm). */
import { runOrFail, type HostCommandRunner } from '../../hosts/command-runner.ts'

/** In /etc/hosts, it changes only the section of Proxmox VE. A marker file keeps both Proxmox VE and this from a file. */
const renameScript = String.raw`set -e
etc=$QUORATE_ROOT/etc
[ -f "$etc/hostname" ] && [ ! -e "$etc/.pve-ignore.hostname" ] || exit 0
old=$(head -n 1 "$etc/hostname")
case $old in "" | localhost | *[!A-Za-z0-9-]*) exit 0 ;; esac
edit="/^#/!s/ $old\([. ]\|\$\)/ $1\1/g"
[ ! -f "$etc/hosts" ] || [ -e "$etc/.pve-ignore.hosts" ] ||
  sed -i --follow-symlinks "/^# *--- *BEGIN PVE/,/^# *--- *END PVE/{$edit;}" "$etc/hosts"
echo "$1" >"$etc/hostname"
[ -n "$QUORATE_ROOT" ] || hostname "$1"`

export async function renameRunningContainer(
  commands: HostCommandRunner,
  node: string,
  vmid: number,
  name: string,
): Promise<void> {
  const argv = ['pct', 'exec', String(vmid), '--', 'sh', '-c', renameScript, 'own-name', name]
  await runOrFail(commands, node, argv, `setting the host name of ${name}`)
}
