/**
 * Turns off socket activation of sshd in a new Debian container. systemd enables ssh.socket at the first boot, because
 * no preset disables it (pve-container 6.1.10, Setup/Base.pm). The socket then owns port 22, so Port and ListenAddress
 * have no effect, and a reload ends sshd. Ubuntu is left alone, because it derives the socket from sshd's configuration.
 */
import { requireCommandSuccess } from '../../hosts/command-runner.ts'
import type { Session } from '../../hosts/session.ts'
import { runChangingHostCommand } from '../../hosts/client/commands.ts'

/** Sessions survive the restart. A drop-in is left alone, because it may set the port that quorate connects to. */
const disableSshSocketScript = [
  'grep -qsx ID=debian "${QUORATE_ROOT-}/etc/os-release" || exit 0',
  '[ ! -d "${QUORATE_ROOT-}/etc/systemd/system/ssh.socket.d" ] || exit 0',
  'systemctl is-active --quiet ssh.socket || exit 0',
  'systemctl enable ssh.service',
  'systemctl disable --now ssh.socket',
  'systemctl restart ssh.service',
].join('; ')

/** Throws a FailureError if the container does not respond or systemctl fails. */
export async function disableSshSocket(session: Session, container: string): Promise<void> {
  const result = await runChangingHostCommand(session, container, ['sh', '-ec', disableSshSocketScript])
  requireCommandSuccess(container, `switching ${container} from ssh.socket to ssh.service`, result)
}
