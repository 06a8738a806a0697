/** What a pull knows about the cluster, and which of its settings have changed since the deployment. Pure. */
import type { ImportReader, EntryOwnership } from '../../../../renderers/renderer.ts'
import { parseGuestConfig, type ParsedGuestConfig } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePveSectionsById } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { withWildcardNode } from '../../../../renderers/shared/guests/config-path.ts'
import { normalizePendingGuestConfig } from '../../../../renderers/shared/guests/view.ts'
import { restoreTestTagPrefix } from '../../procedures/restore-test/test-guest.ts'
import { indexGuestStates, isBeingCreated, isRestored, isRestoreUnfinished } from '../../hosts/state/guest-state.ts'
import { indexCoManagedFiles, listSettingDifferences, type SettingDifference } from '../../hosts/state/setting-drift.ts'
import type { CoManagedFile } from '../../hosts/state/shared-entries.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import type { ScannedHost } from '../scan-hosts.ts'
import type { GuestFact } from '../import-guests.ts'
import { parseSharedEntries } from '../../bundle/entries/format.ts'
import { isSameFieldValue } from '../../bundle/entries/merge.ts'
import { selectEntryFormat } from '../../bundle/entries/pve-formats.ts'
import { isRecordedGuest } from '../../proxmox/guests/identity.ts'

export const userCfgPath = '/etc/pve/user.cfg'
export const storageCfgPath = '/etc/pve/storage.cfg'

export interface ClusterScan {
  readonly reader: ImportReader
  readonly nodes: readonly ScannedHost[]
  readonly facts: LabFacts
}

export interface ClusterGuest {
  readonly fact: GuestFact
  readonly config: ParsedGuestConfig
  /** With "*" for its node. */
  readonly path: string
  /** Why its present state must not become part of the lab, or null. */
  readonly whyTemporary: string | null
  readonly isUnderHa: boolean
  /** Set if a lab has had this guest. */
  readonly wasManaged: boolean
}

export interface ClusterSnapshot {
  readonly guests: readonly ClusterGuest[]
  readonly deployed: ReadonlyMap<string, CoManagedFile>
  /** The views of the guests, and user.cfg and storage.cfg if all nodes have the same. */
  readonly texts: ReadonlyMap<string, string>
  /** The files that have not been edited since they were deployed. What the lab lacks of them is not new. */
  readonly untouched: ReadonlySet<string>
}

export function takeClusterSnapshot({ reader, nodes, facts }: ClusterScan): ClusterSnapshot {
  const read = (host: string, path: string) => nodes.find(({ name }) => name === host)?.files[path]?.text ?? ''
  const states = indexGuestStates(facts)
  const guestFacts = (reader.facts?.(nodes) ?? []).filter((fact) => fact.kind === 'guest')
  const guests = guestFacts.map((fact) => {
    const config = parseGuestConfig(read(fact.at.host, fact.at.path))
    const lock = config.values.get('lock')
    const state = states.get(fact.vmid)
    const isUnfinished = isBeingCreated(state) || isRestoreUnfinished(state) || isRestored(state)
    const reasons = [
      lock !== undefined && `it is locked (${lock})`,
      fact.tags?.some((tag) => tag.startsWith(restoreTestTagPrefix)) === true && 'it belongs to a restore test',
      isUnfinished && 'its creation or restore is not finished',
    ]
    return {
      fact,
      config,
      path: withWildcardNode(fact.at.path),
      whyTemporary: reasons.find((reason) => reason !== false) ?? null,
      isUnderHa: parsePveSectionsById(read(fact.at.host, '/etc/pve/ha/resources.cfg')).has(String(fact.vmid)),
      wasManaged: state !== undefined && isRecordedGuest(state),
    }
  })
  const texts = new Map<string, string>()
  for (const { path, fact } of guests) texts.set(path, normalizePendingGuestConfig(read(fact.at.host, fact.at.path)))
  for (const path of [userCfgPath, storageCfgPath]) {
    const [text, ...others] = new Set(nodes.map(({ name }) => read(name, path)))
    const isUnread = nodes.some(({ unreadableFiles }) => unreadableFiles.some((each) => each.path === path))
    if (text !== undefined && others.length === 0 && !isUnread) texts.set(path, Buffer.from(text).toString('latin1'))
  }
  // Of a cluster-wide file, the version that was deployed last counts.
  const byAge = [...facts.values()].toSorted((a, b) => ((a.deployed?.at ?? '') < (b.deployed?.at ?? '') ? -1 : 1))
  const deployed = indexCoManagedFiles(byAge.flatMap(({ manifest }) => manifest ?? []))
  const untouched = new Set<string>()
  for (const { path, intact, hasOtherEdits } of byAge.flatMap(({ managed }) => managed))
    if (intact === 'yes' && hasOtherEdits !== true) untouched.add(withWildcardNode(path))
  return { guests, untouched, deployed, texts }
}

export interface FileVersions {
  readonly deployed: CoManagedFile | undefined
  readonly working: CoManagedFile | undefined
  /** What the cluster has. For a guest, this is its view. */
  readonly text: string
}

/**
 * Lists the settings that differ between the cluster and the deployed lab, and that the working tree has not changed.
 * `wanted` is undefined for one that the lab does not name.
 */
export function listChangedSettings(own: EntryOwnership, versions: FileVersions): readonly SettingDifference[] {
  const { deployed, text } = versions
  const format = selectEntryFormat(own)
  const changes = new Map<string, SettingDifference>()
  const add = (change: SettingDifference) => changes.set(`${change.entry} ${change.field}`, change)
  for (const [entry, live] of parseSharedEntries(format, text)) {
    const old = deployed?.entries?.[entry]
    if (own.by !== 'keys' && old === undefined) {
      add({ entry, field: null, wanted: undefined, actual: '' })
      continue
    }
    for (const [field, actual] of format.fields(live)) {
      const wanted = format.fields(old ?? '').get(field)
      if (!isSameFieldValue(format.layout(field), actual, actual, wanted)) add({ entry, field, wanted, actual })
    }
  }
  if (deployed !== undefined) for (const change of listSettingDifferences(deployed, text)) add(change)
  return [...changes.values()].filter((each) => !hasUndeployedEdit(own, versions, each))
}

export function hasUndeployedEdit(own: EntryOwnership, versions: FileVersions, change: SettingDifference): boolean {
  const before = versions.deployed?.entries?.[change.entry]
  const now = versions.working?.entries?.[change.entry]
  if (change.field === null || before === undefined || now === undefined) return before !== now
  const format = selectEntryFormat(own)
  return format.fields(before).get(change.field) !== format.fields(now).get(change.field)
}
