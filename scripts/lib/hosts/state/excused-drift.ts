/** Corrects a host's facts, so that expected changes to co-managed files do not count as drift. */
import { parseSharedEntries } from '../../bundle/entries/format.ts'
import { haveSameManagedFields } from '../../bundle/entries/merge.ts'
import type { FileManifest, LabRendering } from '../../bundle/rendering.ts'
import type { Session } from '../session.ts'
import { parseGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { selectEntryFormat } from '../../bundle/entries/pve-formats.ts'
import {
  haResourcesPath,
  backupJobsPath,
  removeGuestsFromEntries,
  filesThatNameGuests,
} from '../../bundle/guests/withhold-guests.ts'
import { listIgnoredHaGuests } from '../open-work/list.ts'
import { isRestored, isRestoreUnfinished, listGuestStatesOnHost } from './guest-state.ts'
import { listVolumeRecordPaths } from './volume-record.ts'
import { findBundleFile, mapBundleFiles } from './bundle-lookup.ts'
import { inspectFilesOnHost } from './inspect.ts'
import type { HostFacts, ManagedFileStatus, LabFacts } from './facts.ts'
import { listDriftedSettings } from './setting-drift.ts'
import {
  sha256Hex,
  isFileCreatedByOtherProgram,
  findCoManagedFile,
  formatManagedConfigEntries,
  deployedAndDesiredEntryTexts,
  haveSameConfigFileEntries,
  type CoManagedFile,
} from './shared-entries.ts'

/**
 * The host compares only whole files, so it reports a shared file as edited when another program has changed its own
 * entries. This marks such a file as intact if our entries are unchanged. It also drops pmxcfs files that are no longer
 * in the manifest, because they were removed through another host.
 */
export async function recheckDriftInCoManagedFiles(session: Session, facts: HostFacts): Promise<HostFacts> {
  const { host, manifest } = facts
  if (manifest === null) return facts
  const current = facts.managed.filter(({ path, store, intact }) => {
    if (store !== 'pmxcfs') return true
    const file = findBundleFile(manifest, path)
    return file !== null && !(intact === 'missing' && isFileCreatedByOtherProgram(file))
  })
  const edited = new Map<ManagedFileStatus, CoManagedFile>()
  for (const item of current) {
    const file = item.intact === 'edited' ? findCoManagedFile(manifest, item.path) : null
    if (file !== null) edited.set(item, file)
  }
  const unread = [...edited]
    .flatMap(([{ path }, file]) => [path, findDeployedCopy(file), ...listVolumeRecordPaths(path)])
    .filter((path) => path !== undefined)
    .filter((path) => facts.texts[path] === undefined)
  let { texts } = facts
  if (unread.length > 0) texts = { ...texts, ...(await inspectFilesOnHost(host, session, [], unread)).texts }
  const managed = current.map((item): ManagedFileStatus => {
    const file = edited.get(item)
    if (file === undefined) return item
    const copyPath = findDeployedCopy(file)
    const copy = copyPath === undefined ? undefined : texts[copyPath]
    const deployed = copy || formatManagedConfigEntries(file)
    const versions = deployedAndDesiredEntryTexts(file, {})
    const isIntact = haveSameConfigFileEntries(file.own, texts[item.path] ?? '', deployed, versions.keys(), versions)
    return isIntact ? { ...item, intact: 'yes', hasOtherEdits: true } : item
  })
  return { ...facts, texts, managed }
}

function findDeployedCopy({ own }: CoManagedFile): string | undefined {
  return 'deployedCopy' in own ? own.deployedCopy : undefined
}

/** Keeps the HA state "ignored", which quorate gives the guests that it stops, from counting as drift. */
export function excuseIgnoredHaGuests(fact: HostFacts, all: LabFacts): HostFacts {
  const vmids = listIgnoredHaGuests(all, fact.maintenance)
  const edits = vmids.length === 0 ? [] : listDriftedSettings(fact, haResourcesPath)
  const isExcused = edits.every(
    ({ entry, field, actual }) => vmids.includes(Number(entry)) && field === 'state' && actual === 'ignored',
  )
  if (edits.length === 0 || !isExcused) return fact
  const managed = fact.managed.map((file) =>
    file.path === haResourcesPath && file.intact === 'edited' ? { ...file, intact: 'yes' as const } : file,
  )
  return { ...fact, managed }
}

/**
 * Returns the facts as if an administrator had put the guests that leave the lab into their pools, and into the backup
 * jobs that the lab has taken over. They then stay there.
 */
export function releaseDepartedGuests(fact: HostFacts, { guestOrder }: Pick<LabRendering, 'guestOrder'>): HostFacts {
  const { manifest } = fact
  if (manifest === null || guestOrder === undefined) return fact
  const changed = new Map<FileManifest, FileManifest>()
  for (const path of ['/etc/pve/user.cfg', backupJobsPath]) {
    const file = findBundleFile(manifest, path)
    if (file === null) continue
    const vmids = new Set(guestOrder.map(({ vmid }) => vmid))
    const all = Object.entries(file.entries ?? {})
    const kept = all.flatMap(([name, text]) => {
      const members = /^pool \S+ (\d+)$/.exec(name) ?? (name.startsWith('quorate-') ? null : /^\tvmid (.*)/m.exec(text))
      const departed = (members?.[1]?.split(',') ?? []).map(Number).filter((vmid) => !vmids.has(vmid))
      return departed.length === 0 ? [[name, text] as const] : removeGuestsFromEntries(path, [[name, text]], departed)
    })
    if (kept.join() !== all.join()) changed.set(file, { ...file, entries: Object.fromEntries(kept) })
  }
  if (changed.size === 0) return fact
  return { ...fact, manifest: mapBundleFiles(manifest, (file) => changed.get(file) ?? file) }
}

/**
 * Excuses what the loss or restore of a guest has changed on a node. `recreated` are the VMIDs of lost guests that this
 * run creates empty.
 */
export function applyRecoveriesToFacts(fact: HostFacts, recreated: readonly number[] = []): HostFacts {
  const states = listGuestStatesOnHost(fact)
  const unfinished = states.filter(isRestoreUnfinished).map(({ vmid }) => vmid)
  const restored = states.filter(isRestored).map(({ vmid }) => vmid)
  const recovering = [...unfinished, ...restored, ...recreated]
  if (recovering.length === 0) return fact
  const { manifest, texts } = fact
  const exemptPaths = filesThatNameGuests.filter((path) => {
    const file = findBundleFile(manifest, path)
    const isEdited = fact.managed.some((item) => item.path === path && item.intact === 'edited')
    return isEdited && file !== null && differsOnlyInGuests(file, texts[path] ?? '', recovering)
  })
  const hidden = Object.keys(fact.paths).filter((path) => isConfigOf(unfinished, path))
  // With another hash, the file is planned like one that the lab has changed.
  const markOutdated = <File extends Pick<FileManifest, 'path' | 'renderHash'>>(file: File): File =>
    exemptPaths.includes(file.path) ? { ...file, renderHash: sha256Hex(Buffer.from(file.renderHash)) } : file
  return {
    ...fact,
    manifest: manifest && mapBundleFiles(manifest, markOutdated),
    // A restored guest is taken over like an imported one. Until it may start, no step sees it.
    managed: fact.managed
      .filter(({ path }) => !isConfigOf(recovering, path))
      .map((item) => (exemptPaths.includes(item.path) ? { ...markOutdated(item), intact: 'yes' } : item)),
    paths: { ...fact.paths, ...Object.fromEntries(hidden.map((path) => [path, { kind: 'absent' } as const])) },
  }
}

function isConfigOf(vmids: readonly number[], path: string): boolean {
  return vmids.includes(parseGuestConfigPath(path)?.vmid ?? NaN)
}

function differsOnlyInGuests(file: FileManifest, text: string, vmids: readonly number[]): boolean {
  const { path, own, entries = {} } = file
  if (own === undefined) return false
  const format = selectEntryFormat(own)
  const live = new Map(removeGuestsFromEntries(path, parseSharedEntries(format, text), vmids))
  return removeGuestsFromEntries(path, Object.entries(entries), vmids).every(([name, deployed]) => {
    const actual = live.get(name)
    return actual !== undefined && haveSameManagedFields(format, actual, deployed, [deployed])
  })
}
