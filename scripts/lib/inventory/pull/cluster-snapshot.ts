/** What a pull knows about the cluster. Pure. */
import type { ImportReader } from '../../../../renderers/renderer.ts'
import { parseGuestConfig, type ParsedGuestConfig } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { parsePveSectionsById } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { wildcardNodeInGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { normalizePendingGuestConfig } from '../../../../renderers/shared/guests/view.ts'
import { restoreTestTagPrefix } from '../../procedures/restore-test/test-guest.ts'
import { listVmidsInState, unfinishedStates } from '../../hosts/open-work/list.ts'
import { indexCoManagedFiles } from '../../hosts/state/setting-drift.ts'
import type { CoManagedFileManifest } from '../../hosts/state/shared-entries.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import type { ScannedHost } from '../scan-hosts.ts'
import type { GuestFact } from '../import-guests.ts'

export const userCfgPath = '/etc/pve/user.cfg'
export const storageCfgPath = '/etc/pve/storage.cfg'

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
  readonly deployed: ReadonlyMap<string, CoManagedFileManifest>
  /** The views of the guests, and user.cfg and storage.cfg if all nodes have the same. */
  readonly texts: ReadonlyMap<string, string>
  /** The files that have not been edited since they were deployed. What the lab lacks of them is not new. */
  readonly untouched: ReadonlySet<string>
}

export function takeClusterSnapshot(
  reader: ImportReader,
  nodes: readonly ScannedHost[],
  facts: LabFacts,
): ClusterSnapshot {
  const read = (host: string, path: string) => nodes.find(({ name }) => name === host)?.files[path]?.text ?? ''
  const statuses = [...facts.values()].flatMap(({ guests = [] }) => guests)
  const unfinished = [
    ...listVmidsInState(facts, [...unfinishedStates, 'started']),
    ...statuses.flatMap(({ vmid, recordedState }) => (recordedState === 'making' ? [vmid] : [])),
  ]
  const guestFacts = (reader.facts?.(nodes) ?? []).filter((fact) => fact.kind === 'guest')
  const guests = guestFacts.map((fact) => {
    const config = parseGuestConfig(read(fact.at.host, fact.at.path))
    const lock = config.values.get('lock')
    const reasons = [
      lock !== undefined && `it is locked (${lock})`,
      fact.tags?.some((tag) => tag.startsWith(restoreTestTagPrefix)) === true && 'it belongs to a restore test',
      unfinished.includes(fact.vmid) && 'its creation or restore is not finished',
    ]
    return {
      fact,
      config,
      path: wildcardNodeInGuestConfigPath(fact.at.path),
      whyTemporary: reasons.find((reason) => reason !== false) ?? null,
      isUnderHa: parsePveSectionsById(read(fact.at.host, '/etc/pve/ha/resources.cfg')).has(String(fact.vmid)),
      wasManaged: statuses.some(({ vmid, recordedName }) => vmid === fact.vmid && recordedName !== null),
    }
  })
  const shared = [userCfgPath, storageCfgPath].flatMap((path) => {
    const [text, ...others] = new Set(nodes.map(({ name }) => read(name, path)))
    const isUnread = nodes.some(({ unreadableFiles }) => unreadableFiles.some((each) => each.path === path))
    return text === undefined || others.length > 0 || isUnread
      ? []
      : [[path, Buffer.from(text).toString('latin1')] as const]
  })
  // Of a cluster-wide file, the version that was deployed last counts.
  const byAge = [...facts.values()].toSorted((a, b) => ((a.deployed?.at ?? '') < (b.deployed?.at ?? '') ? -1 : 1))
  const untouched = [...facts.values()]
    .flatMap(({ managed }) => managed)
    .filter(({ intact, hasOtherEdits }) => intact === 'yes' && hasOtherEdits !== true)
  return {
    guests,
    untouched: new Set(untouched.map(({ path }) => wildcardNodeInGuestConfigPath(path))),
    deployed: indexCoManagedFiles(byAge.flatMap(({ manifest }) => manifest ?? [])),
    texts: new Map([
      ...shared,
      ...guests.map(({ path, fact: { at } }) => [path, normalizePendingGuestConfig(read(at.host, at.path))] as const),
    ]),
  }
}
