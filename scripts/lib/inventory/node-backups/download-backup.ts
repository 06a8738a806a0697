/** Downloads everything needed to rebuild a node, as one archive. keep-host.sh lists the contents. */
import { formatHostScriptCall, decodeBase64Text } from '../../hosts/script-call.ts'
import type { RemoteHostConnection } from '../../ssh/remote.ts'
import { rootShellCommand } from '../../ssh/root-shell.ts'
import { failed } from '../../failure.ts'
import script from './keep-host.sh'
import { retryIfTooSlow } from '../../ssh/too-slow.ts'

const downloadTimeoutMs = 180_000

/**
 * Returns a .tar.gz. The archive contains secrets, so it must stay in memory until it is encrypted. Throws a
 * FailureError if the connection is lost or the node cannot create the archive.
 */
export async function downloadNodeBackup(name: string, remote: RemoteHostConnection): Promise<Uint8Array> {
  const { stdout, exit } = await retryIfTooSlow(() =>
    remote.exec(
      rootShellCommand(remote.endpoint),
      `${script.text}\n${formatHostScriptCall('keep', [], [])}`,
      downloadTimeoutMs,
    ),
  )
  const lines = stdout.trimEnd().split('\n')
  const [kind, base64] = lines[0]?.split('\t') ?? []
  if (kind === 'archive' && lines.at(-1) === 'end') return Buffer.from(base64 ?? '', 'base64')
  const reason =
    kind === 'refused'
      ? decodeBase64Text(base64)
      : `the response was incomplete (${exit === null ? 'killed by a signal' : `exit ${exit}`})`
  throw failed('node-backup-failed', name, {
    what: `the backup of ${name} failed: ${reason}`,
    now: 'nothing was changed on the node, and its existing backups are unchanged',
    next: 'fix the reported problem, then run quorate keep again',
  })
}
