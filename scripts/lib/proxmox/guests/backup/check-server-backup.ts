/**
 * Reads a whole backup back from Proxmox Backup Server. The client compares each index with the manifest, and decrypts
 * each chunk and compares it with its digest. The role DatastoreBackup may read its own backups (proxmox-backup 3.2.4,
 * src/api2/reader/mod.rs). The server's verification cannot replace this, because it is optional and has no key.
 */
import { isIPv6 } from 'node:net'
import type { PveSection } from '../../../../../renderers/shared/formats/parse-pve-sections.ts'
import type { HostCommandRunner } from '../../../hosts/command-runner.ts'
import { truncateOutput } from '../../../hosts/truncate-output.ts'
import { queryTransferLimit } from '../../limits.ts'
import { parseJson } from '../../pvesh.ts'
import script from './read-server-archive.sh'

/** In bytes per second. The client of 3.2.4 accepts no lower rate, and no unit. */
const minimumRate = 100_000

const modeScript = 'grep -qs "^pbs-change-detection-mode" "${QUORATE_ROOT-}/etc/vzdump.conf"'

/**
 * The options of vzdump for a backup that can be read back. In the other modes, a container's archive is split, and the
 * client can only extract it. Older nodes lack the option, so it is passed only if the node sets a mode.
 */
export async function queryReadableFormatArgs(commands: HostCommandRunner, node: string): Promise<readonly string[]> {
  const { exit } = await commands.query(node, ['sh', '-c', modeScript])
  return exit === 0 ? ['--pbs-change-detection-mode', 'legacy'] : []
}

/** The server has stored a backup when it confirms it. Returns null if every archive is whole. */
export async function findServerBackupProblem(
  commands: HostCommandRunner,
  node: string,
  storage: PveSection,
  volume: string,
): Promise<string | null> {
  const snapshot = volume.replace(/^[^:]*:backup\//, '')
  const rate = Math.max(minimumRate, (await queryTransferLimit(commands, node)) * 1024)
  const options = [...formatRepositoryArgs(storage), '--rate', String(rate)]
  const buildCommand = (output: 'print' | 'discard', archive: string) => {
    const args = [output, storage.id, storage.value('fingerprint'), snapshot, archive, ...options]
    return ['sh', '-c', script.text, 'sh', ...args]
  }
  const describeFailure = (archive: string, log: string) => {
    const reason = log.trim().split('\n').at(-1) ?? ''
    return `${archive} of ${volume} could not be read back (${truncateOutput(reason, 300)})`
  }

  const manifest = await commands.query(node, buildCommand('print', 'index.json'))
  if (manifest.exit !== 0) return describeFailure('the manifest', manifest.stderr)
  const { files = [] } = parseJson(node, manifest.stdout) as { files?: readonly { filename: string }[] }
  if (files.length === 0) return `the manifest of ${volume} lists no archive`

  for (const { filename } of files) {
    const { exit, stdout } = await commands.run(node, buildCommand('discard', filename))
    if (exit !== 0) return describeFailure(filename, stdout)
  }
  return null
}

/** pve-common, PBSClient.pm, get_repository. */
function formatRepositoryArgs({ value }: PveSection): readonly string[] {
  const server = isIPv6(value('server')) ? `[${value('server')}]` : value('server')
  const port = value('port') === '' ? '' : `:${value('port')}`
  const repository = `${value('username') || 'root@pam'}@${server}${port}:${value('datastore')}`
  return ['--repository', repository, ...(value('namespace') === '' ? [] : ['--ns', value('namespace')])]
}
