/** Works out how the lab's files must change to say what the cluster has. Pure. */
import { formatDidYouMean } from '../../../../renderers/shared/did-you-mean.ts'
import { isConfigOfGuest, withWildcardNode } from '../../../../renderers/shared/guests/config-path.ts'
import { describeDiskDrift } from '../../proxmox/guests/disk-problems.ts'
import { findDriftedFiles } from '../../hosts/state/assess.ts'
import { describeSettingDifference } from '../../hosts/state/describe-setting.ts'
import { areEditsKept, listDriftedSettings, listSettingDifferences } from '../../hosts/state/setting-drift.ts'
import { dedupeFilesSharedByPmxcfs } from '../../hosts/state/pmxcfs-sharing.ts'
import { usageError } from '../../failure.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import {
  hasUndeployedEdit,
  storageCfgPath,
  takeClusterSnapshot,
  userCfgPath,
  type ClusterSnapshot,
} from './cluster-snapshot.ts'
import { pullGuests } from './pull-guests.ts'
import { indexWorkingFiles, type PullState, type WorkingTree, type PullInput } from './working-tree.ts'
import { pullServiceFile } from './service-edits.ts'
import { hideOtherGuests } from '../../proxmox/guests/hide-other-guests.ts'
import { describeReplacedGuest, findReplacedGuests } from '../../proxmox/guests/identity.ts'
import { applyRecoveriesToFacts } from '../../hosts/state/excused-drift.ts'
import { encodeHostPathArgument } from '../../hosts/host-path.ts'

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
  const { tree, guests } = input
  const cluster = takeClusterSnapshot(input)
  const selectedVmids = guests.length === 0 ? null : guests.flatMap((name) => findVmids(tree, cluster, name))
  const state: PullState = { ...input, cluster, selectedVmids, permissions: [], conflicts: [], notes: [] }
  // Guests refer to storages, and pools and permissions refer to guests.
  if (selectedVmids === null) pullServiceFile(state, storageCfgPath)
  pullGuests(state)
  if (selectedVmids === null) pullServiceFile(state, userCfgPath)
  const left = reportRemainingDrift(state, tree)
  const old = new Map(tree.sources.map(({ path, text }) => [path, text]))
  const changed = state.tree.sources.filter(({ path, text }) => old.get(path) !== text)
  const files = changed.map(({ path, text }) => ({ path, before: old.get(path) ?? null, after: text }))
  return { files, permissions: state.permissions, conflicts: state.conflicts, left, notes: unique(state.notes) }
}

function findVmids({ lab }: WorkingTree, { guests }: ClusterSnapshot, word: string): readonly number[] {
  const own = Object.values(lab.hosts).flatMap(({ name, guest }) => (guest ? [{ name, vmid: guest.vmid }] : []))
  const all = own.some(({ name }) => name === word) ? own : [...own, ...guests.map(({ fact }) => fact)]
  const vmids = all.filter(({ name, vmid }) => name === word || String(vmid) === word).map(({ vmid }) => vmid)
  if (vmids.length > 0) return vmids
  const what = `neither the lab nor its nodes have a guest "${word}"`
  const next = formatDidYouMean(word, unique(all.map(({ name }) => name)), 'guest')
  throw usageError('unknown-host', 'quorate pull', { what, next })
}

/** Adds the conflicts and the disks that leave the lab to the state, and returns the rest. `start` is the working tree before the pull. */
function reportRemainingDrift(state: PullState, start: WorkingTree): readonly string[] {
  const { selectedVmids, cluster } = state
  const { rendering } = state.tree
  const replaced = findReplacedGuests(state.facts, rendering)
  const isSelected = (path: string) => selectedVmids?.some((vmid) => isConfigOfGuest(path, vmid)) ?? true
  const left: string[] = []
  const deletedPaths = [...cluster.deployed.keys()].filter((path) => !cluster.texts.has(path) && isSelected(path))
  const lost = (rendering.guestOrder ?? []).filter(
    ({ vmid }) =>
      deletedPaths.some((path) => isConfigOfGuest(path, vmid)) && !replaced.some((each) => each.vmid === vmid),
  )
  for (const { name } of lost) left.push(`${name} no longer exists; run "quorate restore ${name}", or delete its file`)

  // Proxmox VE takes a destroyed guest out of its pool, and a restore puts it back.
  const lostVmids = lost.map(({ vmid }) => vmid)
  const visible = [...hideOtherGuests(state.facts, replaced)]
  const facts = new Map(visible.map(([host, fact]) => [host, applyRecoveriesToFacts(fact, lostVmids)]))
  for (const guest of replaced.filter(({ vmid }) => selectedVmids?.includes(vmid) ?? true)) {
    const { what, next } = describeReplacedGuest(guest)
    left.push(`${what}, which is not pulled; ${next}`)
  }
  const disks = describeDiskDrift(facts, rendering)
  for (const { path, what, next } of disks) if (isSelected(path)) left.push(`${what}; ${next}`)
  for (const { what } of describeDiskDrift(facts, start.rendering)) {
    const note = `${what}; after this pull, the lab has no disk in that place. A detached volume keeps its data, without backups; "quorate drift" says how to attach it again`
    if (!disks.some((disk) => disk.what === what)) state.notes.push(note)
  }
  const before = indexWorkingFiles(start)
  const after = indexWorkingFiles(state.tree)
  for (const drift of dedupeFilesSharedByPmxcfs(facts, findDriftedFiles(facts))) {
    const { host, path } = drift
    if (!isSelected(path) || areEditsKept(facts, rendering, drift)) continue
    const key = withWildcardNode(path)
    const file = after.get(key)
    const text = facts.get(host)?.texts[path] ?? ''
    const drifted = new Set(listDriftedSettings(facts.get(host), path).map(({ entry, field }) => `${entry} ${field}`))
    const all = file === undefined ? [] : listSettingDifferences(file, text)
    const differences = all.filter(({ entry, field }) => drifted.has(`${entry} ${field}`))
    const isBlocked = disks.some((disk) => disk.path === path && disk.needsDecision)
    const override = isBlocked ? '' : ` (--override ${host}:${encodeHostPathArgument(path)})`
    if (differences.length === 0) left.push(`${path} on ${host} was changed${override}`)
    const versions = { deployed: cluster.deployed.get(key), working: before.get(key), text }
    for (const each of differences) {
      const list = hasUndeployedEdit(file!.own, versions, each) ? state.conflicts : left
      list.push(`${describeSettingDifference(rendering, path, each)}${override}`)
    }
  }
  return left
}
