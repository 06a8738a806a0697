/** Prepares the system in a guest for quorate: a container's sshd, and a VM's guest agent and SSH host keys. */
import { requireCommandSuccess } from '../../hosts/command-runner.ts'
import type { Session } from '../../hosts/session.ts'
import { runChangingHostCommand } from '../../hosts/client/commands.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { doublingPauses, pollUntil } from '../../hosts/poll-until.ts'
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import type { HostJobContext } from '../../hosts/wait-for-job.ts'

/** Sessions survive the restart. A drop-in is left alone, because it may set the port that quorate connects to. */
const disableSshSocketScript = [
  'grep -qsx ID=debian "${QUORATE_ROOT-}/etc/os-release" || exit 0',
  '[ ! -d "${QUORATE_ROOT-}/etc/systemd/system/ssh.socket.d" ] || exit 0',
  'systemctl is-active --quiet ssh.socket || exit 0',
  'systemctl enable ssh.service',
  'systemctl disable --now ssh.socket',
  'systemctl restart ssh.service',
].join('; ')

/**
 * Turns off socket activation of sshd in a new Debian container. systemd enables ssh.socket at the first boot, because
 * no preset disables it (pve-container 6.1.10, Setup/Base.pm). The socket then owns port 22, so Port and ListenAddress
 * have no effect, and a reload ends sshd. Ubuntu is left alone, because it derives the socket from sshd's configuration.
 */
export async function disableSshSocket(session: Session, container: string): Promise<void> {
  const result = await runChangingHostCommand(session, container, ['sh', '-ec', disableSshSocketScript])
  requireCommandSuccess(container, `switching ${container} from ssh.socket to ssh.service`, result)
}

const installAgentScript = (factor: number): string =>
  [
    `timeout ${300 * factor} apt-get -q -o Acquire::Retries=0 -o Acquire::http::Timeout=${10 * factor} update`,
    `apt-get -qy -o Acquire::Retries=0 -o Acquire::http::Timeout=${10 * factor} -o DPkg::Lock::Timeout=${60 * factor} --no-install-recommends install qemu-guest-agent`,
    'systemctl start qemu-guest-agent',
  ].join(' && ')

/**
 * Prints "ready", or the state of the unit that installs the agent. The port is missing if the VM's agent option is
 * off. After a failure the unit tries again, because a later step may provide the VM's gateway or DNS server.
 */
const agentStatusScript = `[ -e "\${QUORATE_ROOT-}/dev/virtio-ports/org.qemu.guest_agent.0" ] || exec echo ready
state=$(systemctl show --value -p SubState quorate-guest-agent.service)
[ "$state" = dead ] || exec echo "$state"
[ ! -x /usr/sbin/qemu-ga ] || exec echo ready
systemd-run -q --unit quorate-guest-agent -p Restart=on-failure -p RestartSec=30min -E DEBIAN_FRONTEND=noninteractive sh -c "$1" && echo running`

/** The deployment waits this long, because its own package installation needs the same locks. */
const installTimeoutMs = 300_000

/**
 * Uses SSH rather than cloud-init, so that the first boot needs no internet access, and the VM needs no vendor file.
 * Returns whether the VM has the agent or needs none. Throws a FailureError only if the VM does not respond.
 */
export async function installGuestAgent({ session, clock, keepLease }: HostJobContext, vm: string): Promise<boolean> {
  const factor = timeoutFactor(session, vm)
  const command = ['sh', '-c', agentStatusScript.replaceAll('\n', '; '), 'sh', installAgentScript(factor)]
  const state = await pollUntil(clock, {
    awaited: `${vm} to install its guest agent`,
    poll: async () => (await runChangingHostCommand(session, vm, command)).stdout.trim(),
    isDone: (found) => found !== 'running',
    deadline: clock.now() + installTimeoutMs * factor,
    pauseMs: doublingPauses(500, 3000),
    beforePause: () => keepLease(),
  })
  return state === 'ready'
}

const keepKeysScript = [
  'folder=${QUORATE_ROOT-}/etc/cloud/cloud.cfg.d',
  '[ -d "$folder" ] || exit 0',
  'file=$folder/99-quorate-host-keys.cfg',
  'printf "%s\\n" "# Written by quorate: keep the SSH host keys when the address changes." "ssh_deletekeys: false" >"$file"',
  'chmod 644 "$file"',
  'sync "$file" "$folder"',
].join('; ')

/**
 * Proxmox VE derives the cloud-init instance ID from the VM's addresses and name servers, and cloud-init regenerates the
 * host keys for every new instance. It prints the new keys only once, on the console, so they are lost if a person or HA
 * starts the VM. Does nothing on a VM without cloud-init.
 */
export async function disableHostKeyRegeneration(session: Session, vm: string): Promise<void> {
  const result = await runChangingHostCommand(session, vm, ['sh', '-ec', keepKeysScript])
  requireCommandSuccess(vm, `writing /etc/cloud/cloud.cfg.d/99-quorate-host-keys.cfg on ${vm}`, result)
}

/** Arguments: the VMID, then the keys. Writes the same file as capture_host_keys in create-guest.sh. */
const saveKeysScript =
  'file=${QUORATE_ROOT-}/etc/pve/quorate/guests/$1.keys; shift; mkdir -p "${file%/*}"; printf "%s\\n" "$@" >"$file.new"; mv -f "$file.new" "$file"'

/** Saves the VM's public host keys on its node, because a manually pinned key is tied to the old address. */
export async function saveVmHostKeys(
  session: Session,
  vm: string,
  { node, vmid }: Pick<GuestCreationPlan, 'node' | 'vmid'>,
): Promise<void> {
  const printKeys = ['sh', '-c', 'cat "${QUORATE_ROOT-}"/etc/ssh/ssh_host_*_key.pub']
  const [read] = await runBatchedCommands(vm, session, [printKeys])
  const keys = read?.stdout.match(/^(?:ssh|ecdsa)-[\w-]+ [\w+/=]+/gm) ?? []
  if (keys.length === 0) return
  const result = await runChangingHostCommand(session, node, ['sh', '-ec', saveKeysScript, 'sh', String(vmid), ...keys])
  requireCommandSuccess(node, `saving the SSH host keys of ${vm}`, result)
}
