/** Keeps guests out of backup jobs, HA and pools while their recovery is unfinished or their backups could do harm. */
import type { OrderedGuest } from '../../../renderers/shared/model/ordered-guest.ts'
import { backupJobsPath, withholdGuests } from '../bundle/guests/withhold-guests.ts'
import { createRunRefusedError } from '../failure.ts'
import { listBackups } from '../proxmox/backups.ts'
import { cacheQueries, type PveQueryRunner } from '../proxmox/pvesh.ts'
import { readStorageConfig } from '../proxmox/read-files.ts'
import { isStorageOnRootFileSystem } from '../proxmox/storage-folders.ts'
import { findBundleFileByPath } from '../hosts/state/bundle-lookup.ts'
import type { HostFacts } from '../hosts/state/facts.ts'
import { applyRecoveriesToFacts } from '../hosts/state/recovering-guests.ts'
import { collectRecoveries, listVmidsInState, unfinishedStates } from '../hosts/state/recovery-records.ts'
import type { HostInspectionResults } from '../hosts/state/survey.ts'
import { reportDeploymentWarningsOnce } from '../engine/report-warnings.ts'
import type { DeploymentRun } from '../engine/run.ts'
import { createQueryRunner } from '../hosts/command-runner.ts'

type Facts = ReadonlyMap<string, HostFacts>
type HoldingRun = Pick<
  DeploymentRun,
  'target' | 'createEmpty' | 'unrestoredVmids' | 'acceptLoss' | 'session' | 'progress' | 'report'
>

/** Returns the run with a target that leaves those guests out, and notes their VMIDs in its progress. */
export async function applyGuestHolds<Run extends HoldingRun>(run: Run, facts: Facts): Promise<Run> {
  const { target, acceptLoss = [], unrestoredVmids = [] } = run
  const recreated = listRecreatedVmids(run, facts)
  const unfinished = [...unrestoredVmids, ...listVmidsInState(facts, unfinishedStates)].filter(
    (vmid) => !recreated.includes(vmid),
  )
  const empty = [...recreated, ...listVmidsInState(facts, ['empty'])]
  const commands = cacheQueries(createQueryRunner(run.session))
  const withoutBackups: number[] = []
  for (const guest of target.guestOrder ?? []) {
    const { name, vmid } = guest
    if (unfinished.includes(vmid) && !unrestoredVmids.includes(vmid))
      reportDeploymentWarningsOnce(run, [
        `${name} has no backups, HA or pool until "quorate restore ${name}" has finished`,
      ])
    if (!empty.includes(vmid) || acceptLoss === 'all' || acceptLoss.includes(`backups@${vmid}`)) continue
    const risk = await findPruningRisk(commands, run, facts, guest)
    if (risk === null) continue
    withoutBackups.push(vmid)
    reportDeploymentWarningsOnce(run, [
      `${name} is not backed up, because it was created empty and ${risk}; use another backup storage, or protect the earlier backups that you need and deploy with --accept-loss backups@${vmid}`,
    ])
  }
  run.progress.heldVmids = [...unfinished, ...withoutBackups]
  if (run.progress.heldVmids.length === 0) return run
  return { ...run, target: withholdGuests(withholdGuests(target, unfinished), withoutBackups, [backupJobsPath]) }
}

/** Returns why the guest's backups could prune those of an earlier guest, or null. */
async function findPruningRisk(
  commands: PveQueryRunner,
  { target }: Pick<HoldingRun, 'target'>,
  facts: Facts,
  { vmid, node, backup }: OrderedGuest,
): Promise<string | null> {
  if (backup === undefined) return null
  const isOwn = ({ storage }: { readonly storage: string | null }) => storage === backup.storage
  const [deployed, wanted] = [facts.get(node)?.manifest, target.hosts[node]].map(
    (bundle) => (bundle && findBundleFileByPath(bundle, '/etc/pve/storage.cfg'))?.entries?.[backup.storage],
  )
  if (!facts.has(node) || deployed !== wanted) return `"${backup.storage}" can be read only by the next deployment`
  const others = [...facts.values()].flatMap(({ host, pve }) => (pve === null || host === node ? [] : [host]))
  const { backups, storages, unreadable } = await listBackups(commands, [node, ...others])
  if (backups.some((each) => isOwn(each) && each.vmid === vmid))
    return `"${backup.storage}" has earlier backups of VMID ${vmid}`
  const section = (await readStorageConfig(commands, node)).get(backup.storage)
  if (section === undefined || unreadable.some(isOwn) || !storages.some(isOwn))
    return `"${backup.storage}" cannot be read`
  return (await isStorageOnRootFileSystem(commands, node, section)) ? `"${backup.storage}" may not be mounted` : null
}

/** The guests of --create-empty that no node has. */
function listRecreatedVmids(
  { target, createEmpty = [] }: Pick<HoldingRun, 'target' | 'createEmpty'>,
  facts: Facts,
): readonly number[] {
  const exists = (vmid: number) =>
    [...facts.values()].some(({ guests }) => guests?.some((each) => each.vmid === vmid && each.node !== null))
  return createEmpty.flatMap((name) => target.guests?.[name]?.vmid ?? []).filter((vmid) => !exists(vmid))
}

/** Destroying a guest takes it out of its pool and jobs, which is not drift if this run creates it again. */
export function excuseRecreatedGuests(run: Pick<HoldingRun, 'target' | 'createEmpty'>, facts: Facts): Facts {
  const recreated = listRecreatedVmids(run, facts)
  return recreated.length === 0
    ? facts
    : new Map([...facts].map(([host, fact]) => [host, applyRecoveriesToFacts(fact, recreated)]))
}

/** The usual advice for an unreachable guest is to start it. */
export function refuseUnreachableRestoredGuests(
  { target }: Pick<HoldingRun, 'target'>,
  { facts, unreachable }: HostInspectionResults,
): void {
  const recoveries = collectRecoveries(facts)
  const names = (target.guestOrder ?? []).flatMap(({ name, vmid }) => {
    const recovery = recoveries.get(vmid)
    return unreachable.has(name) && recovery?.node != null && unfinishedStates.includes(recovery.record.state)
      ? [name]
      : []
  })
  if (names.length === 0) return
  throw createRunRefusedError(
    'guest-incomplete',
    `the restore of ${names.join(', ')} is not finished`,
    names.join(', '),
    `run "quorate restore ${names.join(' ')}" to see what is left, or deploy with --without ${names.join(' ')}`,
  )
}
