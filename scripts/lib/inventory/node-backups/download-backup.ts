/** Downloads everything needed to rebuild a node, as one archive. keep-host.sh lists the contents. */
import { formatScriptCall, decodeBase64Text } from '../../deployment/host/script-call.ts'
import type { RemoteHost } from '../../deployment/ssh/remote.ts'
import { rootShellCommand } from '../../deployment/ssh/root-shell.ts'
import { FailureError } from '../../failure.ts'
import script from './keep-host.sh'

const downloadTimeoutMs = 180_000

/**
 * Returns a .tar.gz. The archive contains secrets, so it must stay in memory until it is encrypted. Throws a
 * FailureError if the connection is lost or the node cannot create the archive.
 */
export async function downloadNodeBackup(name: string, remote: RemoteHost): Promise<Uint8Array> {
  const { stdout, exit } = await remote.exec(
    rootShellCommand(remote.entry),
    `${script.text}\n${formatScriptCall('keep', [], [])}`,
    downloadTimeoutMs,
  )
  const lines = stdout.trimEnd().split('\n')
  const [kind, base64] = lines[0]?.split('\t') ?? []
  if (kind === 'archive' && lines.at(-1) === 'end') return Buffer.from(base64 ?? '', 'base64')
  const reason = kind === 'refused' ? decodeBase64Text(base64) : `the answer broke off (exit ${exit ?? 'by a signal'})`
  throw new FailureError(
    {
      code: 'node-backup-failed',
      what: `${name} gives no copy of itself: ${reason}`,
      where: name,
      now: 'nothing was changed there, and its older copies are as they were',
      next: 'fix what it says, and run quorate keep again',
    },
    4,
  )
}
