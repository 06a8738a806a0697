/** Compares one file of Proxmox VE with the deployed lab and with the working tree. Pure. */
import { parseSharedConfigFileEntries, type SharedConfigFileFormat } from '../../bundle/entries/format.ts'
import { isSameFieldValue } from '../../bundle/entries/merge.ts'
import type { EntryOwnership } from '../../../../renderers/renderer.ts'
import { listSettingDifferences, type SettingDifference } from '../../hosts/state/setting-drift.ts'
import type { CoManagedFileManifest } from '../../hosts/state/shared-entries.ts'
import { selectSharedConfigFileFormat } from '../../bundle/entries/pve-formats.ts'

export interface FileVersions {
  readonly deployed: CoManagedFileManifest | undefined
  readonly working: CoManagedFileManifest | undefined
  /** What the cluster has. For a guest, this is its view. */
  readonly text: string
}

/**
 * Lists the settings that differ between the cluster and the deployed lab, and that the working tree has not changed.
 * `wanted` is undefined for one that the lab does not name.
 */
export function listChangedSettings(own: EntryOwnership, versions: FileVersions): readonly SettingDifference[] {
  const { deployed, text } = versions
  const format = selectSharedConfigFileFormat(own)
  const added = [...parseSharedConfigFileEntries(format, text)].flatMap(
    ([entry, live]): readonly SettingDifference[] => {
      if (own.by !== 'keys' && deployed?.entries?.[entry] === undefined)
        return [{ entry, field: null, wanted: undefined, actual: '' }]
      return [...format.fields(live)].flatMap(([field, actual]) => {
        const wanted = readField(format, deployed, entry, field)
        return isSameFieldValue(format.layout(field), actual, actual, wanted) ? [] : [{ entry, field, wanted, actual }]
      })
    },
  )
  const all = [...added, ...(deployed === undefined ? [] : listSettingDifferences(deployed, text))]
  return [...new Map(all.map((each) => [`${each.entry} ${each.field}`, each])).values()].filter(
    (each) => !hasUndeployedEdit(own, versions, each),
  )
}

export function hasUndeployedEdit(
  own: EntryOwnership,
  { deployed, working }: FileVersions,
  { entry, field }: SettingDifference,
): boolean {
  const format = selectSharedConfigFileFormat(own)
  const [before, now] = [deployed, working].map((file) => file?.entries?.[entry])
  if (field === null || before === undefined || now === undefined) return before !== now
  return readField(format, deployed, entry, field) !== readField(format, working, entry, field)
}

function readField(
  format: SharedConfigFileFormat,
  file: FileVersions['deployed'],
  entry: string,
  field: string,
): string | undefined {
  return format.fields(file?.entries?.[entry] ?? '').get(field)
}
