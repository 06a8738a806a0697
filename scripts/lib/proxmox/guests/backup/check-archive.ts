/** Writes a backup's archive to the disk, and tests all of it. vzdump leaves the archive in the page cache. */
import type { HostCommandRunner } from '../../../hosts/command-runner.ts'
import { truncateOutput } from '../../../hosts/truncate-output.ts'
import { formatProtectCommand } from '../../restore-command.ts'

/** The storage may have only just created the folder, so its parent is synced too. */
const flushScript =
  'file=$(pvesm path "$1") && folder=${file%/*} && sync "$file" "$file.protected" "$folder" "${folder%/*}"'

/** dd drops the archive from the page cache, so that zstd reads what the disk has. */
const testScript = 'file=$(pvesm path "$1") && { dd if="$file" iflag=nocache count=0 status=none; zstd -t -q "$file"; }'

/** The backup must be protected, and compressed with zstd. Returns null if it is durable and whole. */
export async function findArchiveProblem(
  commands: HostCommandRunner,
  node: string,
  volume: string,
): Promise<string | null> {
  for (const [script, problem] of [
    [flushScript, 'could not be written to the disk'],
    [testScript, 'is damaged'],
  ] as const) {
    const { exit, stdout } = await commands.run(node, ['sh', '-c', script, 'sh', volume])
    if (exit !== 0) return `${volume} ${problem} (${truncateOutput(stdout.trim().replaceAll('\n', ' | '), 300)})`
  }
  return null
}

/** Deletes a backup that has failed the check, as far as its storage still allows that. */
export async function discardArchive(commands: HostCommandRunner, node: string, volume: string): Promise<void> {
  await commands.run(node, formatProtectCommand(node, volume.split(':')[0]!, volume, { isProtected: false }))
  await commands.run(node, ['pvesm', 'free', volume])
}
