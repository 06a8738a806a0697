/** Finds `dir` storages that lie on a node's root file system, which is what a missing mount looks like. */
import type { PveConfigFileSection } from '../../../renderers/shared/formats/parse-pve-sections.ts'
import { isStorageOnNode } from '../../../renderers/shared/formats/parse-storage-cfg.ts'
import type { PveQueryRunner } from './pvesh.ts'

/** Proxmox VE creates a folder that is missing, so its nearest existing parent counts. */
const rootTestScript =
  'root=${QUORATE_ROOT-}/; folder=$root$1; while [ ! -e "$folder" ]; do folder=$(dirname "$folder"); done; [ "$(stat -L -c %d "$folder")" = "$(stat -L -c %d "$root")" ]'

export async function isStorageOnRootFileSystem(
  commands: PveQueryRunner,
  node: string,
  storage: PveConfigFileSection,
): Promise<boolean> {
  const checksMount = !['', '0', 'no'].includes(storage.value('is_mountpoint'))
  if (storage.type !== 'dir' || storage.id === 'local' || checksMount || !isStorageOnNode(storage, node)) return false
  return (await commands.query(node, ['sh', '-c', rootTestScript, 'sh', storage.value('path')])).exit === 0
}
