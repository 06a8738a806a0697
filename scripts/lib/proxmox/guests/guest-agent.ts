/**
 * Installs the QEMU guest agent in a new VM. This is done over SSH rather than by cloud-init, so that the first boot
 * needs no internet access, and the VM needs no vendor file.
 */
import type { Clock } from '../../clock.ts'
import type { Session } from '../../hosts/session.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { runChangingHostCommand } from '../../hosts/client/commands.ts'
import { doublingPauses, pollUntil } from '../../hosts/poll-until.ts'

const installScript = (factor: number): string =>
  [
    `timeout ${300 * factor} apt-get -q -o Acquire::Retries=0 -o Acquire::http::Timeout=${10 * factor} update`,
    `apt-get -qy -o Acquire::Retries=0 -o Acquire::http::Timeout=${10 * factor} -o DPkg::Lock::Timeout=${60 * factor} --no-install-recommends install qemu-guest-agent`,
    'systemctl start qemu-guest-agent',
  ].join(' && ')

/**
 * Prints "ready", or the state of the unit that installs the agent. The port is missing if the VM's agent option is
 * off. After a failure the unit tries again, because a later step may provide the VM's gateway or DNS server.
 */
const statusScript = `[ -e "\${QUORATE_ROOT-}/dev/virtio-ports/org.qemu.guest_agent.0" ] || exec echo ready
state=$(systemctl show --value -p SubState quorate-guest-agent.service)
[ "$state" = dead ] || exec echo "$state"
[ ! -x /usr/sbin/qemu-ga ] || exec echo ready
systemd-run -q --unit quorate-guest-agent -p Restart=on-failure -p RestartSec=30min -E DEBIAN_FRONTEND=noninteractive sh -c "$1" && echo running`.replaceAll(
  '\n',
  '; ',
)

/** The deployment waits this long, because its own package installation needs the same locks. */
const installTimeoutMs = 300_000

/** Returns whether the VM has the agent or needs none. Throws a FailureError only if the VM does not respond. */
export async function installGuestAgent(
  {
    session,
    clock,
    keepLease,
  }: { readonly session: Session; readonly clock: Clock; readonly keepLease: () => Promise<void> },
  vm: string,
): Promise<boolean> {
  const factor = timeoutFactor(session, vm)
  const command = ['sh', '-c', statusScript, 'sh', installScript(factor)]
  const state = await pollUntil(clock, {
    awaited: `${vm} to install its guest agent`,
    poll: async () => (await runChangingHostCommand(session, vm, command)).stdout.trim(),
    isDone: (found) => found !== 'running',
    deadline: clock.now() + installTimeoutMs * factor,
    pauseMs: doublingPauses(500, 3000),
    beforePause: keepLease,
  })
  return state === 'ready'
}
