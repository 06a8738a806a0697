import type { PveConfigFileSection } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { parsePveStorageCfg } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { formatGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { requireCommandSuccess } from '../host/command-runner.ts'
import type { PveClusterGuestSummary } from './guests.ts'
import type { PveQueryRunner } from './pvesh.ts'

/** Prints each file below /etc/pve that exists, after a line with its name. */
const printFilesScript =
  'cd "${QUORATE_ROOT-}/etc/pve" && for file; do [ ! -e "$file" ] || { printf "\\n==> %s\\n" "$file"; cat "$file"; } || exit; done'

/** Reads files below /etc/pve in one call. The result lacks the files that do not exist. */
export async function readPmxcfsFiles(
  commands: PveQueryRunner,
  node: string,
  paths: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const result = await commands.query(node, ['sh', '-c', printFilesScript, 'sh', ...paths])
  const files = requireCommandSuccess(node, 'reading the configuration in /etc/pve', result).split('\n==> ')
  return new Map(
    paths.flatMap((path) => {
      const text = files.find((each) => each.startsWith(`${path}\n`))
      return text === undefined ? [] : [[path, text.slice(path.length + 1)] as const]
    }),
  )
}

/** Relative to /etc/pve. */
export function pmxcfsGuestPath({ node, type, vmid }: Pick<PveClusterGuestSummary, 'node' | 'type' | 'vmid'>): string {
  return formatGuestConfigPath({ node, type: type === 'lxc' ? type : 'vm', vmid }).slice('/etc/pve/'.length)
}

/** Returns the storages by ID. */
export async function readStorageConfig(
  commands: PveQueryRunner,
  node: string,
): Promise<ReadonlyMap<string, PveConfigFileSection>> {
  return parsePveStorageCfg((await readPmxcfsFiles(commands, node, ['storage.cfg'])).get('storage.cfg') ?? '')
}
