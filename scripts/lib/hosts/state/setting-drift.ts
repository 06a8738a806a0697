/** Compares the lab's entries in Proxmox VE's files with the cluster's, and names each setting as the lab does. Pure. */
import { isGuestConfigPath, wildcardNodeInGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { keepUnreadAddresses, removeManagedNicAliases } from '../../../../renderers/shared/guests/view.ts'
import { parseSharedConfigFileEntries } from '../../bundle/entries/format.ts'
import { isSameFieldValue, haveSameManagedFields } from '../../bundle/entries/merge.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { selectSharedConfigFileFormat } from '../../bundle/entries/pve-formats.ts'
import { findFileInHostBundle, type FileChange } from '../../bundle/compare.ts'
import { describeGuestKey, parseGuestKey } from '../../../../renderers/shared/guests/keys.ts'
import type { GuestKeyKind } from '../../../../renderers/shared/guests/kind.ts'
import { formatMebibytes } from '../../definition/resolve/mebibytes.ts'
import type { FileDrift } from './assess.ts'
import type { HostFacts, LabFacts } from './facts.ts'
import {
  currentCoManagedFileOnHost,
  isCoManagedFile,
  mergeEntriesIntoCoManagedFile,
  deployedAndDesiredEntryTexts,
  isFileCreatedByOtherProgram,
  type CoManagedFileManifest,
} from './shared-entries.ts'
import { filesOfBundle } from './bundle-lookup.ts'

export interface SettingDifference {
  /** The name of an entry, such as "memory", "user anna@pve" or a storage's ID. */
  readonly entry: string
  /** Null if the whole entry is missing. In a "key: value" file, the field is always the entry. */
  readonly field: string | null
  readonly wanted: string | undefined
  readonly actual: string | undefined
}

export function listSettingDifferences(file: CoManagedFileManifest, text: string): readonly SettingDifference[] {
  const { own, entries = {} } = file
  const format = selectSharedConfigFileFormat(own)
  const live = parseSharedConfigFileEntries(format, removeManagedNicAliases(text, new Set(Object.keys(entries))))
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
export function indexCoManagedFiles(bundles: readonly HostConfigBundle[]): ReadonlyMap<string, CoManagedFileManifest> {
  const files = bundles.flatMap(filesOfBundle).filter(isCoManagedFile)
  return new Map(files.map((file) => [wildcardNodeInGuestConfigPath(file.path), file]))
}

function findDeployedFile(fact: HostFacts | undefined, path: string): CoManagedFileManifest | undefined {
  return fact?.manifest ? indexCoManagedFiles([fact.manifest]).get(wildcardNodeInGuestConfigPath(path)) : undefined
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
  labFiles: ReadonlyMap<string, CoManagedFileManifest>,
): readonly DriftedSetting[] {
  const file = labFiles.get(wildcardNodeInGuestConfigPath(path))
  const differences = file === undefined ? [] : listSettingDifferences(file, fact?.texts[path] ?? '')
  const values = new Map(differences.map(({ entry, field, wanted }) => [`${entry} ${field}`, wanted]))
  return listDriftedSettings(fact, path).map((each) => ({ ...each, inLab: values.get(`${each.entry} ${each.field}`) }))
}

/** Whether deploying the target keeps every edit of the file, as it does once they have been copied into the lab. */
export function areEditsKept(facts: LabFacts, { hosts }: LabRendering, { host, path }: FileDrift): boolean {
  const [deployed, drifted] = [findDeployedFile(facts.get(host), path), listDriftedSettings(facts.get(host), path)]
  // An edit of a secret would not be among the drifted settings.
  if (deployed === undefined || drifted.length === 0 || Object.keys(deployed.secrets).length > 0) return false
  const wanted = indexCoManagedFiles(Object.values(hosts)).get(wildcardNodeInGuestConfigPath(path))
  const live = currentCoManagedFileOnHost(facts, host, { ...(wanted ?? deployed), path })
  const merged = mergeEntriesIntoCoManagedFile(wanted ?? deployed, live, wanted === undefined ? 'remove' : null)
  const differences = listSettingDifferences(deployed, merged.toString('latin1'))
  const remaining = new Set(differences.map((each) => JSON.stringify(each)))
  return drifted.every((each) => remaining.has(JSON.stringify(each)))
}

/** Whether `quorate pull` copies edits of this file into the lab. */
export function isPullablePath(path: string): boolean {
  return path === '/etc/pve/user.cfg' || path === '/etc/pve/storage.cfg' || isGuestConfigPath(path)
}

/**
 * Tells the planner what settings the changing guests really have, as "key: value" lines by path. A value that means
 * the same as the lab's is spelled as in the lab.
 */
export function readLiveGuestSettings(
  facts: LabFacts,
  { hosts }: Pick<LabRendering, 'hosts'>,
  changes: readonly FileChange[],
): Readonly<Record<string, readonly string[]>> {
  const configs: Record<string, readonly string[]> = {}
  for (const { host, path } of changes) {
    const file = isGuestConfigPath(path) ? findFileInHostBundle(hosts[host], path)?.file : undefined
    if (file?.own === undefined || !isFileCreatedByOtherProgram(file)) continue
    const live = currentCoManagedFileOnHost(facts, host, file)
    if (live.text === '') continue
    const format = selectSharedConfigFileFormat(file.own)
    const versions = deployedAndDesiredEntryTexts(file, live)
    const entries = parseSharedConfigFileEntries(format, removeManagedNicAliases(live.text, new Set(versions.keys())))
    configs[path] = [...entries].map(([key, line]) => {
      const wanted = file.entries?.[key]
      const isSame = wanted !== undefined && haveSameManagedFields(format, line, wanted, versions.get(key) ?? [])
      return (isSame ? wanted : line).replace(/\n$/, '')
    })
  }
  return configs
}

/** The lab's keys for the fields of user.cfg, and for those of other files that have another name. */
// prettier-ignore
export const labKeysByField: ReadonlyMap<string, string> = new Map(Object.entries({
  'user.2': 'enabled', 'user.3': 'expires', 'user.4': 'firstName', 'user.5': 'lastName', 'user.6': 'email',
  'user.7': 'comment', 'token.2': 'expires', 'token.3': 'privilegeSeparation', 'token.4': 'comment',
  'group.3': 'comment', 'pool.2': 'comment', 'role.2': 'privileges', 'acl.1': 'propagate',
  is_mountpoint: 'mountpoint', 'data-pool': 'dataPool', 'fs-name': 'name', monhost: 'monitors',
}))

// prettier-ignore
const sectionKinds: ReadonlyMap<string, string> = new Map(Object.entries({
  storage: 'storage', domains: 'realm', jobs: 'job', resources: 'HA resource', rules: 'HA rule', groups: 'HA group',
}))

type GuestNames = Pick<LabRendering, 'guestOrder'>

/** For example "wiki: memory is 2GiB, the lab says 1GiB". */
export function describeSettingDifference(
  lab: GuestNames,
  path: string,
  setting: SettingDifference | DriftedSetting,
): string {
  const { entry, field, wanted, actual } = setting
  const subject = describeSubject(lab, path, entry)
  if (field === null) return `${subject} was removed`
  const key = labKeysByField.get(field) ?? describeGuestKey(field)
  const isSecret =
    /password|secret|client-key|^description$/.test(field) || /(?:passw\w+|secret|token)[=:]/i.test(actual ?? '')
  if (isSecret || path.includes('/priv/')) return `${subject}: ${key} has changed`
  const format = (value: string | undefined) => formatValue(key, parseGuestKey(field).kind.type, value)
  const found = `${subject}: ${key} is ${format(actual)}`
  if (!('inLab' in setting)) return `${found}, the lab says ${format(wanted)}`
  if (setting.inLab === undefined) return `${found}, but was deployed as ${format(wanted)}`
  return `${found}, the lab says ${format(setting.inLab)}`
}

export function describeSubject({ guestOrder = [] }: GuestNames, path: string, entry: string): string {
  const guest = (id: string) => guestOrder.find(({ vmid }) => String(vmid) === id)?.name ?? id
  const file = /([^/]+)\.\w+$/.exec(path)?.[1] ?? ''
  if (sectionKinds.has(file)) return `${sectionKinds.get(file)} ${guest(entry)}`
  if (file === 'token') return `the secret of token ${entry}`
  if (file !== 'user') return guest(file)
  const [kind, name, item, role] = entry.split(' ')
  if (kind === 'acl') return `the role ${role} of ${item} on ${name}`
  return item === undefined ? entry : `${guest(item)} in ${kind} ${name}`
}

function formatValue(key: string, type: GuestKeyKind['type'], value: string | undefined): string {
  if (value === undefined) return 'not set'
  if (!/^\d{1,12}$/.test(value)) return value.replace(/^\d+[MGT]\b/, '$&iB')
  if (type === 'size') return formatMebibytes(Number(value))
  if (key === 'expires') return value === '0' ? 'never' : new Date(Number(value) * 1000).toISOString().slice(0, 10)
  const isBoolean = type === 'boolean' || ['enabled', 'privilegeSeparation', 'propagate'].includes(key)
  return isBoolean ? String(value === '1') : value
}
