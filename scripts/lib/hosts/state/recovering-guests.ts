/** Keeps what the loss or restore of a guest has changed on a node from counting as drift. Pure. */
import { parseGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { parseSharedConfigFileEntries } from '../../bundle/entries/format.ts'
import { haveSameManagedFields } from '../../bundle/entries/merge-entry.ts'
import { filesThatNameGuests, removeGuestsFromEntries } from '../../bundle/guests/withhold-guests.ts'
import type { ManagedFileMetadata } from '../../bundle/rendering.ts'
import { findBundleFileByPath, mapBundleFiles } from './bundle-lookup.ts'
import type { HostFacts } from './facts.ts'
import { listVmidsInState, unfinishedStates } from '../open-work/list.ts'
import { sha256Hex } from './shared-entries.ts'
import { selectSharedConfigFileFormat } from '../../bundle/entries/select-format.ts'

/** `recreated` are the VMIDs of lost guests that this run creates empty. */
export function applyRecoveriesToFacts(fact: HostFacts, recreated: readonly number[] = []): HostFacts {
  const own = new Map([[fact.host, fact]])
  const unfinished = listVmidsInState(own, unfinishedStates)
  const recovering = [...unfinished, ...listVmidsInState(own, ['started']), ...recreated]
  if (recovering.length === 0) return fact
  const { manifest, texts } = fact
  const exemptPaths = filesThatNameGuests.filter((path) => {
    const file = manifest && findBundleFileByPath(manifest, path)
    const isEdited = fact.managed.some((item) => item.path === path && item.intact === 'edited')
    return isEdited && file !== null && differsOnlyInGuests(file, texts[path] ?? '', recovering)
  })
  const hidden = Object.keys(fact.paths).filter((path) => isConfigOf(unfinished, path))
  // With another hash, the file is planned like one that the lab has changed.
  const markOutdated = <File extends Pick<ManagedFileMetadata, 'path' | 'renderHash'>>(file: File): File =>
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

function differsOnlyInGuests(
  { path, own, entries = {} }: ManagedFileMetadata,
  text: string,
  vmids: readonly number[],
): boolean {
  if (own === undefined) return false
  const format = selectSharedConfigFileFormat(own)
  const live = new Map(removeGuestsFromEntries(path, parseSharedConfigFileEntries(format, text), vmids))
  return removeGuestsFromEntries(path, Object.entries(entries), vmids).every(([name, deployed]) => {
    const actual = live.get(name)
    return actual !== undefined && haveSameManagedFields(format, actual, deployed, [deployed])
  })
}
