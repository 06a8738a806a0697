/** Keeps the default from backing a guest up to an "existing" storage that it serves, which only the nodes know. Pure. */
import {
  isServerAmong,
  findServerAddress,
  parsePveStorageCfg,
} from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { PveConfigProblem } from '../../proxmox/cluster/config/config-files.ts'

/** `storageCfg` is the text that the nodes have after the run. */
export function findDefaultSelfBackups(
  { guestOrder = [] }: Pick<LabRendering, 'guestOrder'>,
  storageCfg: string,
): readonly PveConfigProblem[] {
  const storages = parsePveStorageCfg(storageCfg)
  return guestOrder.flatMap(({ name, addresses, backup }) => {
    if (backup?.isUnlessServer !== true) return []
    if (!isServerAmong([name, ...addresses], findServerAddress(storages.get(backup.storage)))) return []

    const what = `${name} would be backed up by default to "${backup.storage}", which it serves itself`
    return { what, fix: `write  backup: false  in guests/${name}.yaml` }
  })
}
