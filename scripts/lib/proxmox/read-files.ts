import type { PveConfigFileSection } from '../../../renderers/shared/formats/parse-pve-sections.ts'
import { parsePveStorageCfg } from '../../../renderers/shared/formats/parse-storage-cfg.ts'
import { formatGuestConfigPath } from '../../../renderers/shared/guests/config-path.ts'
import type { PveQueryRunner } from './pvesh.ts'
import { readPmxcfsFiles } from '../hosts/read-pmxcfs.ts'
import { kindOf, type LocatedGuest } from './guest-kinds.ts'

/** Relative to /etc/pve. */
export function pmxcfsGuestPath(guest: LocatedGuest): string {
  return formatGuestConfigPath({ ...guest, type: kindOf(guest).type === 'lxc' ? 'lxc' : 'vm' }).slice(
    '/etc/pve/'.length,
  )
}

/** Returns the storages by ID. */
export async function readStorageConfig(
  commands: PveQueryRunner,
  node: string,
): Promise<ReadonlyMap<string, PveConfigFileSection>> {
  return parsePveStorageCfg((await readPmxcfsFiles(commands, node, ['storage.cfg'])).get('storage.cfg') ?? '')
}
