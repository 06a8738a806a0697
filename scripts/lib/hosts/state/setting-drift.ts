/** Compares the lab's entries in Proxmox VE's files with the cluster's. Pure. */
import { isGuestConfigPath, withWildcardNode } from '../../../../renderers/shared/guests/config-path.ts'
import { keepUnreadAddresses, removeManagedNicAliases } from '../../../../renderers/shared/guests/view.ts'
import { parseSharedEntries } from '../../bundle/entries/format.ts'
import { isSameFieldValue } from '../../bundle/entries/merge.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { selectEntryFormat } from '../../bundle/entries/pve-formats.ts'
import type { FileDrift } from './assess.ts'
import type { HostFacts, LabFacts } from './facts.ts'
import { liveCoManagedFile, isCoManagedFile, mergeCoManagedFile, type CoManagedFile } from './shared-entries.ts'
import { filesOfBundle } from './bundle-lookup.ts'

export interface SettingDifference {
  /** The name of an entry, such as "memory", "user anna@pve" or a storage's ID. */
  readonly entry: string
  /** Null if the whole entry is missing. In a "key: value" file, the field is always the entry. */
  readonly field: string | null
  readonly wanted: string | undefined
  readonly actual: string | undefined
}

export function listSettingDifferences(file: CoManagedFile, text: string): readonly SettingDifference[] {
  const { own, entries = {} } = file
  const format = selectEntryFormat(own)
  const live = parseSharedEntries(format, removeManagedNicAliases(text, new Set(Object.keys(entries))))
  const differences: SettingDifference[] = []
  for (const [entry, labText] of keepUnreadAddresses(new Map(Object.entries(entries)), text)) {
    if (!live.has(entry) && own.by !== 'keys') {
      differences.push({ entry, field: null, wanted: '', actual: undefined })
      continue
    }
    const fields = format.fields(live.get(entry) ?? '')
    for (const [field, wanted] of format.fields(labText)) {
      // The web interface deletes the key to turn it off.
      const actual = fields.get(field) ?? (field === 'onboot' ? '0' : undefined)
      if (!isSameFieldValue(format.layout(field), wanted, actual, wanted))
        differences.push({ entry, field, wanted, actual })
    }
  }
  return differences
}

/** By path, with "*" for the node of a guest. */
export function indexCoManagedFiles(bundles: readonly HostConfigBundle[]): ReadonlyMap<string, CoManagedFile> {
  const files = bundles.flatMap(filesOfBundle).filter(isCoManagedFile)
  return new Map(files.map((file) => [withWildcardNode(file.path), file]))
}

function findDeployedFile(fact: HostFacts | undefined, path: string): CoManagedFile | undefined {
  return fact?.manifest ? indexCoManagedFiles([fact.manifest]).get(withWildcardNode(path)) : undefined
}

/** Empty for a file that quorate owns as a whole. */
export function listDriftedSettings(fact: HostFacts | undefined, path: string): readonly SettingDifference[] {
  const [file, text] = [findDeployedFile(fact, path), fact?.texts[path]]
  return file === undefined || text === undefined ? [] : listSettingDifferences(file, text)
}

export interface DriftedSetting extends SettingDifference {
  /** What the lab says now, whereas `wanted` was deployed. Undefined if the lab does not contradict the cluster. */
  readonly inLab: string | undefined
}

/** `labFiles` is the result of `indexCoManagedFiles` for the present lab. */
export function compareDriftWithLab(
  fact: HostFacts | undefined,
  path: string,
  labFiles: ReadonlyMap<string, CoManagedFile>,
): readonly DriftedSetting[] {
  const file = labFiles.get(withWildcardNode(path))
  const differences = file === undefined ? [] : listSettingDifferences(file, fact?.texts[path] ?? '')
  const values = new Map(differences.map(({ entry, field, wanted }) => [`${entry} ${field}`, wanted]))
  return listDriftedSettings(fact, path).map((each) => ({ ...each, inLab: values.get(`${each.entry} ${each.field}`) }))
}

/** Whether deploying the target keeps every edit of the file, as it does once they have been copied into the lab. */
export function areEditsKept(facts: LabFacts, { hosts }: LabRendering, { host, path }: FileDrift): boolean {
  const [deployed, drifted] = [findDeployedFile(facts.get(host), path), listDriftedSettings(facts.get(host), path)]
  // An edit of a secret would not be among the drifted settings.
  if (deployed === undefined || drifted.length === 0 || Object.keys(deployed.secrets).length > 0) return false
  const wanted = indexCoManagedFiles(Object.values(hosts)).get(withWildcardNode(path))
  const live = liveCoManagedFile(facts, host, { ...(wanted ?? deployed), path })
  const merged = mergeCoManagedFile(wanted ?? deployed, live, wanted === undefined ? 'remove' : null)
  const differences = listSettingDifferences(deployed, merged.toString('latin1'))
  const remaining = new Set(differences.map((each) => JSON.stringify(each)))
  return drifted.every((each) => remaining.has(JSON.stringify(each)))
}

/** Whether `quorate pull` copies edits of this file into the lab. */
export function isPullablePath(path: string): boolean {
  return path === '/etc/pve/user.cfg' || path === '/etc/pve/storage.cfg' || isGuestConfigPath(path)
}
