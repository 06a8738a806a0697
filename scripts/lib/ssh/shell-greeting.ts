/**
 * Handles a login shell whose startup files print text. That text is removed from a command's output. It cannot be
 * removed from SFTP, which sshd also starts through the shell unless it uses internal-sftp.
 */
import { HostRespondedButUnusableError } from './reachable-host-error.ts'
import type { RemoteHostConnection, ShellScriptFragment } from './remote.ts'
import { rootShellCommand } from './root-shell.ts'
import { failed } from '../failure.ts'

const marker = '<quorate-output>'

/** The first thing that each new shell runs. */
export const outputMarkerFragment: ShellScriptFragment = { name: 'output-marker', text: `printf %s '${marker}'\n` }

export function splitGreeting(stdout: string): { readonly greeting: string; readonly output: string } {
  const at = stdout.indexOf(marker)
  return { greeting: stdout.slice(0, Math.max(at, 0)), output: at < 0 ? stdout : stdout.slice(at + marker.length) }
}

/** Starts SFTP without uploading anything. The command comes first, because a new connection has seen no greeting. */
export async function probeSftp(connection: RemoteHostConnection): Promise<void> {
  await connection.exec(rootShellCommand(connection.endpoint), ':\n', 60_000, [])
  await connection.put([], 60_000)
}

export function loginShellOutputError(host: string, user: string, greeting: string): HostRespondedButUnusableError {
  const excerpt = JSON.stringify((greeting.trim() || greeting).slice(0, 60)).replaceAll(/\p{C}/gu, '?')
  return failed('ssh-shell-output', host, {
    what: `the login shell of ${user} on ${host} prints text in non-interactive sessions (${excerpt}), which breaks file uploads over SFTP`,
    now: 'nothing was uploaded to this host',
    next: `on ${host}, make the shell's startup files (such as ~${user}/.bashrc) print only in interactive sessions; "ssh ${user}@${host} true" must produce no output`,
    host,
    errorClass: HostRespondedButUnusableError,
  })
}
