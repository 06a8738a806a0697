/** Tells the planner what settings the changing guests really have. Pure. */
import { isGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { removeManagedNicAliases } from '../../../../renderers/shared/guests/nic-aliases.ts'
import type { FileChange } from '../../bundle/file-change.ts'
import { parseSharedConfigFileEntries } from '../../bundle/entries/format.ts'
import { haveSameManagedFields } from '../../bundle/entries/merge-entry.ts'
import { findFileInHostBundle } from '../../bundle/file-index.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import {
  currentCoManagedFileOnHost,
  deployedAndDesiredEntryTexts,
  isFileCreatedByOtherProgram,
} from './shared-entries.ts'
import type { LabFacts } from './facts.ts'
import { selectSharedConfigFileFormat } from '../../bundle/entries/select-format.ts'

/** Returns "key: value" lines by path. A value that means the same as the lab's is spelled as in the lab. */
export function readLiveGuestSettings(
  facts: LabFacts,
  { hosts }: Pick<LabRendering, 'hosts'>,
  changes: readonly FileChange[],
): Readonly<Record<string, readonly string[]>> {
  const configs = changes.flatMap(({ host, path }) => {
    const file = isGuestConfigPath(path) ? findFileInHostBundle(hosts[host], path)?.file : undefined
    if (file?.own === undefined || !isFileCreatedByOtherProgram(file)) return []
    const live = currentCoManagedFileOnHost(facts, host, file)
    if (live.text === '') return []
    const format = selectSharedConfigFileFormat(file.own)
    const versions = deployedAndDesiredEntryTexts(file, live)
    const entries = parseSharedConfigFileEntries(format, removeManagedNicAliases(live.text, new Set(versions.keys())))
    const lines = [...entries].map(([key, line]) => {
      const wanted = file.entries?.[key]
      const isSame = wanted !== undefined && haveSameManagedFields(format, line, wanted, versions.get(key) ?? [])
      return (isSame ? wanted : line).replace(/\n$/, '')
    })
    return [[path, lines] as const]
  })
  return Object.fromEntries(configs)
}
