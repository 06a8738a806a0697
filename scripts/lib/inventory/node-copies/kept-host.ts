/** What a node cannot be made again without, read from it as one archive (keep-host.sh says what is in it). */
import { callText, text } from '../../deployment/host/host-side.ts'
import type { Remote } from '../../deployment/ssh/remote.ts'
import { rootShell } from '../../deployment/ssh/root-shell.ts'
import { FailureError } from '../../failure.ts'
import script from './keep-host.sh'

const patienceMs = 180_000

/** A .tar.gz. It holds secrets, and belongs nowhere but in memory until it is encrypted. Throws a FailureError where the node is lost, or cannot give it. */
export async function keptHost(name: string, remote: Remote): Promise<Uint8Array> {
  const { stdout, exit } = await remote.exec(
    rootShell(remote.entry),
    `${script.text}\n${callText('keep', [], [])}`,
    patienceMs,
  )
  const lines = stdout.trimEnd().split('\n')
  const [kind, base64] = lines[0]?.split('\t') ?? []
  if (kind === 'archive' && lines.at(-1) === 'end') return Buffer.from(base64 ?? '', 'base64')
  const why = kind === 'refused' ? text(base64) : `the answer broke off (exit ${exit ?? 'by a signal'})`
  throw new FailureError(
    {
      code: 'node-backup-failed',
      what: `${name} gives no copy of itself: ${why}`,
      where: name,
      now: 'nothing was changed there, and its older copies are as they were',
      next: 'fix what it says, and run quorate keep again',
    },
    4,
  )
}
