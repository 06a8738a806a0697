/** Updates the nodes' records of the guests' files and volumes, and of the deployment that a stopped guest has missed. */
import type { LabFacts } from '../hosts/state/facts.ts'
import { listLabDiskKeys } from '../bundle/guests/guest-disks.ts'
import { reasonOf } from '../failure.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { abbreviateHostList, isSelectedByOnly } from '../hosts/host-selection.ts'
import {
  computeShortDigest,
  writeGuestFiles,
  type GuestFilesUpdate,
  type VolumeRecordUpdate,
} from '../hosts/client/guest-files.ts'
import { findLeftoverSettings } from '../proxmox/guests/unapplied/leftover-settings.ts'
import { listGuestHardwareStates } from '../proxmox/guests/hardware-state.ts'
import { learnVolumes } from '../proxmox/guests/locate-disk.ts'
import { formatVolumeRecord } from '../hosts/state/volume-record.ts'
import { listGuestVmids } from '../bundle/guests/guest-vmids.ts'
import { collectGuestFilesHeaders, findNodeWithGuestConfig, summarizeGuestFiles } from '../hosts/state/guest-files.ts'
import { isNewer } from '../bundle/revisions/checkout.ts'
import { readHostCommits } from '../hosts/state/host-commits.ts'
import { mayRollBackHost } from './request.ts'
import { mapStoppedGuests } from './left-out.ts'
import { reportWarningsOnce, type DeploymentRun } from './run.ts'
import type { RolloutState } from './step/rollout-state.ts'

type NodeUpdate = (GuestFilesUpdate | VolumeRecordUpdate) & { readonly node: string }

/** Returns the records of stopped guests that must be written even if the run changes nothing else. */
export async function planStoppedGuestRecords(run: DeploymentRun, facts: LabFacts): Promise<readonly NodeUpdate[]> {
  const { target, commit, clock, renderers, progress } = run
  const updates: NodeUpdate[] = []
  for (const [name, { node, vmid, deployed, isRecorded, status }] of mapStoppedGuests(progress)) {
    const digest = computeShortDigest(summarizeGuestFiles(target.hosts[name], null, renderers).files)
    const earlier = isRecorded ? collectGuestFilesHeaders(facts).get(vmid)?.missed : undefined
    const known = earlier ?? { commit: deployed.commit, digest: computeShortDigest(deployed.files) }
    const isInHistory = await containsCommit(run, name, known.commit)
    // The commit either changes the guest's files, or replaces one with the same files, as a squash merge does. If it
    // changes the files of a commit that it does not contain, the clone is behind, and must be refused later.
    const isMissed = commit !== null && isSelectedByOnly(run, name) && isInHistory === (known.digest !== digest)
    const missed = isMissed && { missed: { commit, digest, at: new Date(clock.now()).toISOString() } }
    if (isMissed || (!isRecorded && status.pendingChanges.length > 0))
      updates.push({ node, vmid, files: deployed, ...missed })
  }
  return updates
}

/** A deliberate rollback treats every commit as one that it contains. */
async function containsCommit(run: DeploymentRun, guest: string, commit: string | null): Promise<boolean> {
  if (commit === null || run.checkout === undefined || mayRollBackHost(run, guest)) return true
  return !isNewer(await run.checkout.relate(commit))
}

/**
 * Returns the records that are outdated, as after a disk was moved by hand, or that an earlier release has not written.
 * `isUrgent` is set if the manifests will no longer tell which disks or settings the guest had, or that the record is another guest's.
 */
export function listVolumeRecordUpdates(
  run: Pick<DeploymentRun, 'only' | 'progress'>,
  { before, target, facts }: Pick<RolloutState, 'before' | 'target' | 'facts'>,
): readonly (NodeUpdate & { readonly isUrgent: boolean })[] {
  // The record tells the lab's guest from another one with its VMID, so it must not learn from that one.
  const { inLab = [], departing = [] } = run.progress.replacedGuests ?? {}
  const replaced = [...inLab, ...departing].map(({ vmid }) => vmid)

  return listGuestHardwareStates(facts, target, Object.values(before)).flatMap((guest) => {
    if (guest.isUnfinished || replaced.includes(guest.vmid) || !isSelectedByOnly(run, guest.host)) return []
    const leftovers = findLeftoverSettings(guest)
    const learnt = { ...learnVolumes(guest), ...(Object.keys(leftovers).length > 0 && { leftovers }) }
    const volumes = formatVolumeRecord(learnt)
    const { host: node, vmid, tool, deployed, wanted, record } = guest
    const isKept =
      Object.keys(learnt.disks).length + (learnt.identity?.length ?? 0) > 0 || record.identity !== undefined
    const isUrgent =
      deployed.size === 0
        ? record.identity !== undefined
        : [...listLabDiskKeys(deployed, tool).values()].some((key) => !wanted.has(key)) ||
          Object.keys(leftovers).some((key) => deployed.has(key))
    return isKept && volumes !== formatVolumeRecord(record) ? [{ node, vmid, volumes, isUrgent }] : []
  })
}

/** Returns whether it has written all. A failure is only a warning, because /etc/pve may be read-only without some nodes. */
export async function writeGuestRecords(run: DeploymentRun, updates: readonly NodeUpdate[]): Promise<boolean> {
  let isComplete = true
  for (const [node, onNode] of Map.groupBy(updates, (update) => update.node)) {
    try {
      await writeGuestFiles(run.session, node, onNode)
    } catch (error) {
      isComplete = false
      const vmids = abbreviateHostList(unique(onNode.map(({ vmid }) => String(vmid))))
      reportWarningsOnce(run, [
        `${node} could not record the files of guest ${vmids} (${reasonOf(error)}); until a later deployment does, the pending changes of a stopped guest may be wrong, and a detached disk must be attached by hand`,
      ])
    }
  }
  return isComplete
}

/** `facts` have the manifests after the rollout. */
export function listUpdatesOfInspectedGuests(run: DeploymentRun, facts: LabFacts): readonly NodeUpdate[] {
  const { target, renderers, progress } = run
  const headers = collectGuestFilesHeaders(facts)
  const commits = readHostCommits(facts.values())
  const vmids = listGuestVmids(target)
  const managed = new Set([...vmids].filter(([name]) => target.hosts[name]?.os !== 'other').map(([, vmid]) => vmid))
  const updates: NodeUpdate[] = []
  for (const { node, vmid } of headers.values()) if (!managed.has(vmid)) updates.push({ node, vmid, files: null })
  for (const [name, vmid] of vmids) {
    const manifest = facts.get(name)?.manifest ?? null
    const node = manifest === null ? undefined : findNodeWithGuestConfig(facts, manifest)
    if (manifest === null || node === undefined || !isSelectedByOnly(run, name)) continue
    const header = headers.get(vmid)
    if (manifest.parts.length === 0) {
      if (header !== undefined) updates.push({ node, vmid, files: null })
      continue
    }
    const commit = progress.recorded.has(name) ? run.commit : commits.exactCommitOf(name)
    const files = summarizeGuestFiles(manifest, commit, renderers)
    if (header?.digest !== computeShortDigest(files) || header.missed !== undefined) updates.push({ node, vmid, files })
  }
  return updates
}
