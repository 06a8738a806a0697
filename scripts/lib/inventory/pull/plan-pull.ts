/** Works out how the lab's files must change to say what the cluster has. Pure. */
import type { EntryOwnership, Host, ImportReader, Json } from '../../../../renderers/renderer.ts'
import { formatDidYouMeanHelp } from '../../../../renderers/shared/did-you-mean.ts'
import { pveUserRecords } from '../../../../renderers/shared/formats/pve-user-records.ts'
import { isConfigOfGuest, wildcardNodeInGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { getSchemaValidator } from '../../definition/schema/schema-validator.ts'
import { describeDiskDrift } from '../../proxmox/guests/disk-problems.ts'
import { findDriftedFiles } from '../../hosts/state/assess.ts'
import {
  describeSettingDifference,
  describeSubject,
  labKeysByField,
  areEditsKept,
  indexCoManagedFiles,
  listDriftedSettings,
  listSettingDifferences,
} from '../../hosts/state/setting-drift.ts'
import { dedupeFilesSharedByPmxcfs } from '../../hosts/state/pmxcfs-sharing.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { usageError } from '../../failure.ts'
import type { ScannedHost } from '../scan-hosts.ts'
import { mayContainSecret } from '../detect-secrets.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { findAccountEdit } from './account-edits.ts'
import { hasUndeployedEdit, listChangedSettings } from './changed-settings.ts'
import { storageCfgPath, takeClusterSnapshot, userCfgPath, type ClusterSnapshot } from './cluster-snapshot.ts'
import { changeByHandAdvice, type LabEdit, type PullObstacle } from './lab-edit.ts'
import { pullGuests } from './pull-guests.ts'
import { createPullState, type PullState } from './pull-state.ts'
import { findStorageEdit } from './storage-edits.ts'
import type { EditingContext, WorkingTree } from './working-tree.ts'

export interface PullInput extends Omit<EditingContext, 'texts'> {
  readonly tree: WorkingTree
  readonly reader: ImportReader
  readonly nodes: readonly ScannedHost[]
  readonly facts: LabFacts
  /** The names or VMIDs of the guests to limit the pull to. */
  readonly guests: readonly string[]
}

export interface PullPlan {
  /** `before` is null for a new file. */
  readonly files: readonly { readonly path: string; readonly before: string | null; readonly after: string }[]
  readonly permissions: readonly string[]
  readonly conflicts: readonly string[]
  /** The other changes that still block a deployment. */
  readonly left: readonly string[]
  readonly notes: readonly string[]
}

/** Throws a FailureError (exit 2) if a named guest is unknown. */
export function planPull(input: PullInput): PullPlan {
  const { tree, facts, guests } = input
  const cluster = takeClusterSnapshot(input.reader, input.nodes, facts)
  const selectedVmids = guests.length === 0 ? null : guests.flatMap((name) => findVmids(tree, cluster, name))
  const state = createPullState({ ...input, texts: cluster.texts }, { cluster, facts, selectedVmids, tree })
  // Guests refer to storages, and pools and permissions refer to guests.
  if (selectedVmids === null) pullServiceFile(input, state, storageCfgPath, { by: 'sections' }, findStorageEdit)
  pullGuests(state)
  if (selectedVmids === null) pullServiceFile(input, state, userCfgPath, pveUserRecords, findAccountEdit)
  const left = reportRemainingDrift(state, tree)
  const old = new Map(tree.sources.map(({ path, text }) => [path, text]))
  const files = state.tree.sources.flatMap(({ path, text }) =>
    old.get(path) === text ? [] : [{ path, before: old.get(path) ?? null, after: text }],
  )
  return { files, permissions: state.permissions, conflicts: state.conflicts, left, notes: unique(state.notes) }
}

function findVmids({ lab }: WorkingTree, { guests }: ClusterSnapshot, word: string): readonly number[] {
  const own = Object.values(lab.hosts).flatMap(({ name, guest }) =>
    guest === null ? [] : [{ name, vmid: guest.vmid }],
  )
  const all = own.some(({ name }) => name === word) ? own : [...own, ...guests.map(({ fact }) => fact)]
  const vmids = all.flatMap(({ name, vmid }) => (name === word || String(vmid) === word ? [vmid] : []))
  if (vmids.length > 0) return vmids
  const help = formatDidYouMeanHelp(word, unique(all.map(({ name }) => name)), 'guest')
  throw usageError('unknown-host', 'quorate pull', {
    what: `neither the lab nor its nodes have a guest "${word}"`,
    next: help,
  })
}

function pullServiceFile(
  { reader, nodes, renderers }: PullInput,
  state: PullState,
  path: string,
  own: EntryOwnership,
  findEdit: typeof findAccountEdit,
): void {
  const { lab, rendering } = state.tree
  const text = state.cluster.texts.get(path)
  if (text === undefined) {
    state.notes.push(`${path} is not pulled, because it is unreadable or differs between the nodes`)
    return
  }
  const isValid = (service: Json) => getSchemaValidator(renderers)('proxmox', '', service).length === 0
  const hosts = Object.fromEntries(Object.values(lab.hosts).map((host) => [host.name, omitSettings(host)]))
  const { service } = reader.service(nodes, { ...lab, hosts }, isValid, mayContainSecret)
  const versions = {
    deployed: state.cluster.deployed.get(path),
    working: indexCoManagedFiles(Object.values(rendering.hosts)).get(path),
    text,
  }
  // Destroying a guest also removes it from its pool and its permissions, which a restore brings back.
  const stableVmids = state.cluster.guests.flatMap(({ fact, whyTemporary }) =>
    whyTemporary === null ? [String(fact.vmid)] : [],
  )
  const isAboutAbsentGuest = (entry: string) =>
    /^(?:pool \S+ |acl \/vms\/)(\d+)\b/
      .exec(entry)
      ?.slice(1)
      .some((id) => !stableVmids.includes(id)) === true
  const edits = listChangedSettings(own, versions).flatMap((change): readonly (LabEdit | PullObstacle)[] => {
    const edit = isAboutAbsentGuest(change.entry) ? null : findEdit(lab, service, change)
    const { entry, field, wanted } = change
    const key = field === null ? '' : `${labKeysByField.get(field) ?? field} of `
    const note = {
      subject: `${key}${describeSubject(rendering, path, entry)}`,
      next: changeByHandAdvice,
      isQuiet: wanted === undefined && state.cluster.untouched.has(path),
    }
    if (edit === 'unreadable') return [{ ...note, reason: 'the lab cannot express what Proxmox VE has' }]
    return edit === null ? [] : [{ ...note, ...edit, file: 'services/proxmox.yaml' }]
  })
  state.apply(edits)
}

/** The reader validates each entry against the lab, before it has read the storages that these settings need. */
function omitSettings(host: Host): Host {
  const { guest } = host
  return guest === null ? host : { ...host, guest: { type: guest.type, vmid: guest.vmid, node: guest.node } }
}

/** Adds the conflicts and the disks that leave the lab to the state, and returns the rest. `start` is the working tree before the pull. */
function reportRemainingDrift(
  { facts, selectedVmids, tree: { rendering }, cluster, conflicts, notes }: PullState,
  start: WorkingTree,
): readonly string[] {
  const [before, after] = [start.rendering, rendering].map(({ hosts }) => indexCoManagedFiles(Object.values(hosts)))
  const deletedPaths = [...cluster.deployed.keys()].filter((path) => !cluster.texts.has(path))
  const left = (rendering.guestOrder ?? [])
    .filter(
      ({ vmid }) => selectedVmids?.includes(vmid) !== false && deletedPaths.some((path) => isConfigOfGuest(path, vmid)),
    )
    .map(({ name }) => `${name} no longer exists; run "quorate restore ${name}", or delete its file`)
  const disks = describeDiskDrift(facts, rendering).filter(
    ({ path }) => selectedVmids?.some((vmid) => isConfigOfGuest(path, vmid)) !== false,
  )
  const remaining = describeDiskDrift(facts, rendering).map(({ what }) => what)
  for (const { what } of describeDiskDrift(facts, start.rendering))
    if (!remaining.includes(what))
      notes.push(
        `${what}; after this pull, the lab has no disk in that place. A detached volume keeps its data, without backups; "quorate drift" says how to attach it again`,
      )
  left.push(...disks.map(({ what, next }) => `${what}; ${next}`))
  for (const drift of dedupeFilesSharedByPmxcfs(facts, findDriftedFiles(facts))) {
    const { host, path } = drift
    if (selectedVmids?.some((vmid) => isConfigOfGuest(path, vmid)) === false || areEditsKept(facts, rendering, drift))
      continue
    const key = wildcardNodeInGuestConfigPath(path)
    const [file, text] = [after?.get(key), facts.get(host)?.texts[path] ?? '']
    const drifted = new Set(listDriftedSettings(facts.get(host), path).map(({ entry, field }) => `${entry} ${field}`))
    const differences = (file === undefined ? [] : listSettingDifferences(file, text)).filter(({ entry, field }) =>
      drifted.has(`${entry} ${field}`),
    )
    const isBlocked = disks.some((disk) => disk.path === path && disk.needsDecision)
    const override = isBlocked ? '' : ` (--override ${host}:${path})`
    if (differences.length === 0) left.push(`${path} on ${host} was changed${override}`)
    for (const each of differences) {
      const isConflict = hasUndeployedEdit(
        file!.own,
        { deployed: cluster.deployed.get(key), working: before?.get(key), text },
        each,
      )
      const list = isConflict ? conflicts : left
      list.push(`${describeSettingDifference(rendering, path, each)}${override}`)
    }
  }
  return left
}
