/** Leaves out of a run what must wait for a recovery, a maintenance, a major upgrade or an application, and says so. */
import { excuseHeldHaFiles, findMajorUpgradeHold } from '../proxmox/cluster/major-upgrade-hold.ts'
import {
  listIgnoredHaGuests,
  findMaintenance,
  listHostsDownForMaintenance,
  listOpenWork,
} from '../hosts/open-work/list.ts'
import { mayLeaveOutApplications } from '../engine/held-applications.ts'
import { withholdParts, type PartHold } from '../engine/held-parts.ts'
import {
  findNodeInMaintenance,
  forgetReason,
  isLeftOutByRequest,
  leaveOutHosts,
  omitHosts,
} from '../engine/left-out.ts'
import { reportWarningsOnce, type DeploymentRun } from '../engine/run.ts'
import type { OrderedGuest } from '../../../renderers/shared/model/ordered-guest.ts'
import { refused } from '../failure.ts'
import { describeHeldBackups, listBackups } from '../proxmox/backups.ts'
import { cacheQueries } from '../proxmox/pvesh.ts'
import { readStorageConfig, isStorageOnRootFileSystem } from '../proxmox/storages.ts'
import { findBundleFile } from '../hosts/state/bundle-lookup.ts'
import { applyRecoveriesToFacts } from '../hosts/state/excused-drift.ts'
import type { LabInspection } from '../hosts/state/survey.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import type { Group } from '../../../renderers/renderer.ts'
import { listRenderedGroups } from '../bundle/list-groups.ts'
import { abbreviateHostList, isSelectedByOnly } from '../hosts/host-selection.ts'
import { chooseAction, refuseOpenWork, type ChangingCommand } from '../hosts/open-work/rules.ts'
import type { ResumeInput } from '../engine/operation-kind.ts'
import type { HostComparison } from './compare-with-hosts.ts'
import { isLossAccepted } from './refusals/backups.ts'
import { listHoldsOfReplacedGuests } from './replaced-guests.ts'
import { listReturningGuests } from '../hosts/open-work/destructions.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { indexGuestStates, isRestoreUnfinished, listVmidsWhere, type GuestState } from '../hosts/state/guest-state.ts'

/** Notes the holds in the run's progress, and returns the run with the rest of the lab as its target. */
export async function applyHolds(run: DeploymentRun, inspected: LabFacts): Promise<ResumeInput> {
  const holds: readonly PartHold[] = [
    ...listHoldsOfReplacedGuests(run, inspected),
    ...(await listHoldsOfRecoveringGuests(run, inspected)),
    { kind: 'ignored-by-ha', vmids: listIgnoredHaGuests(inspected, findMaintenance(inspected, run.target.hosts)) },
  ]
  const rest = holds.reduce(withholdParts, run.target)
  const absent = Object.keys(run.target.hosts).filter((host) => !inspected.has(host))
  const upgrade = findMajorUpgradeHold(rest, inspected, absent)
  run.progress.holds = [...holds, upgrade]

  const target = withholdParts(rest, upgrade)
  const facts = excuseHeldHaFiles(inspected, upgrade)
  reportWarningsOnce(run, [...upgrade.reasons.values()])
  for (const { host, hasNewerRepository } of facts.values()) {
    const warning = `the package sources of ${host} are left alone, because a Proxmox source is set to a later Debian release; finish the upgrade (see quorate's docs/operate/updates.md), or correct that source`
    if (hasNewerRepository === true) reportWarningsOnce(run, [warning])
  }
  const input = { run: { ...run, target }, facts }
  if (!mayLeaveOutApplications(run, facts)) return input
  const { withholdApplications } = await import('./apps/left-out/withhold.ts')
  return withholdApplications(input)
}

/** For the guests whose recovery is unfinished, or whose backups could do harm. */
async function listHoldsOfRecoveringGuests(run: DeploymentRun, facts: LabFacts): Promise<readonly PartHold[]> {
  const { target } = run
  // The list is older than the lease, so another run may have restored some of them.
  const isRecovered = (state: GuestState) =>
    state.recovery !== undefined && state.node !== null && !isRestoreUnfinished(state)
  const restored = listVmidsWhere(facts, isRecovered)
  const unrestoredVmids = (run.unrestoredVmids ?? []).filter((vmid) => !restored.includes(vmid))
  const recreated = listRecreatedVmids(run, facts)
  const returning = listReturningGuests(facts, run).map(({ guest }) => guest)
  const isRestoredNow = ({ name }: OrderedGuest) => facts.has(name) && isSelectedByOnly(run, name)
  const provided = [...recreated, ...returning.filter(isRestoredNow).map(({ vmid }) => vmid)]
  const awaited = [
    ...unrestoredVmids,
    ...listVmidsWhere(facts, isRestoreUnfinished),
    ...returning.map(({ vmid }) => vmid),
  ]
  const unfinished = unique(awaited).filter((vmid) => !provided.includes(vmid))
  const empty = [...recreated, ...listVmidsWhere(facts, ({ areBackupsHeld }) => areBackupsHeld)]
  const cachingRun = { ...run, commands: { ...run.commands, ...cacheQueries(run.commands) } }
  const withoutBackups: number[] = []
  for (const guest of target.guestOrder ?? []) {
    const { name, vmid } = guest
    if (unfinished.includes(vmid) && !unrestoredVmids.includes(vmid))
      reportWarningsOnce(run, [`${name} has no backups, HA or pool until "quorate restore ${name}" has finished`])
    if (!empty.includes(vmid) || isLossAccepted(run, `backups@${vmid}`)) continue
    const risk = await findPruningRisk(cachingRun, facts, guest)
    if (risk === null) continue
    withoutBackups.push(vmid)
    reportWarningsOnce(run, [describeHeldBackups(guest, risk)])
  }
  return [
    { kind: 'unrestored', vmids: unfinished },
    { kind: 'earlier-backups', vmids: withoutBackups },
  ]
}

/** Returns why the guest's backups could prune those of an earlier guest, or null. */
async function findPruningRisk(run: DeploymentRun, facts: LabFacts, guest: OrderedGuest): Promise<string | null> {
  const { target, commands } = run
  const { vmid, node, backup } = guest
  if (backup === undefined) return null
  const isOwn = ({ storage }: { readonly storage: string | null }) => storage === backup.storage
  const [deployed, wanted] = [facts.get(node)?.manifest, target.hosts[node]].map(
    (bundle) => (bundle && findBundleFile(bundle, '/etc/pve/storage.cfg'))?.entries?.[backup.storage],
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

type Recreation = Pick<DeploymentRun, 'target' | 'createEmpty'>

/** The guests of --create-empty that no node has. */
function listRecreatedVmids({ target, createEmpty = [] }: Recreation, facts: LabFacts): readonly number[] {
  const exists = (vmid: number) =>
    [...facts.values()].some(({ guests }) => guests?.some((each) => each.vmid === vmid && each.node !== null))
  return createEmpty.flatMap((name) => target.guests?.[name]?.vmid ?? []).filter((vmid) => !exists(vmid))
}

/** Destroying a guest takes it out of its pool and jobs, which is not drift if this run creates it again. */
export function excuseRecreatedGuests(run: Recreation, facts: LabFacts): LabFacts {
  const recreated = listRecreatedVmids(run, facts)
  if (recreated.length === 0) return facts
  return new Map([...facts].map(([host, fact]) => [host, applyRecoveriesToFacts(fact, recreated)]))
}

/** The usual advice for an unreachable guest is to start it. The run itself finishes the restore of those in `returning`. */
export function refuseUnreachableRestoredGuests(
  { target }: DeploymentRun,
  inspection: LabInspection,
  returning: readonly string[],
): void {
  const states = indexGuestStates(inspection.facts)
  const names: string[] = []
  for (const { name, vmid } of target.guestOrder ?? []) {
    const state = states.get(vmid)
    const isUnfinished = state?.node != null && isRestoreUnfinished(state)
    if (isUnfinished && inspection.unreachable.has(name) && !returning.includes(name)) names.push(name)
  }
  if (names.length === 0) return
  throw refused('guest-incomplete', names.join(', '), {
    what: `the restore of ${names.join(', ')} is not finished`,
    next: `run "quorate restore ${names.join(' ')}" to see what is left, or deploy with --without ${names.join(' ')}`,
    suggests: { without: names },
  })
}

/** The command whose rules for open work the run follows. */
export function nameCommand({ replacementNode, outerCommand }: DeploymentRun): ChangingCommand {
  return replacementNode !== undefined || outerCommand === 'replace' ? 'replace' : 'deploy'
}

/** Notes in the run's progress which hosts it skips, and returns the inspection without them. */
export function skipHostsInMaintenance(run: DeploymentRun, inspection: LabInspection): LabInspection {
  const record = findMaintenance(inspection.facts, run.target.hosts)
  if (record === undefined) return inspection
  const { node } = record
  const intent = { command: nameCommand(run), apply: run.apply }
  const maintenance = listOpenWork(inspection.facts, run.target).filter(({ kind }) => kind === 'maintenance')
  refuseOpenWork(maintenance, intent)
  if (!maintenance.some((work) => chooseAction(work, intent) === 'skip')) return inspection
  const skipped = listHostsDownForMaintenance(record, inspection.facts, run.target)
  forgetReason(run.progress, 'maintenance')
  leaveOutHosts(run.progress, skipped, { kind: 'maintenance', node })
  reportWarningsOnce(run, [
    `${node} is in maintenance, so this run skips ${abbreviateHostList(skipped)}; deploy again after "quorate maintenance end ${node} --apply"`,
  ])
  return omitHosts(inspection, skipped)
}

/** Throws a FailureError (exit 5) if a maintenance has started since the first inspection, before the lease was taken. */
export function refuseNewMaintenance({ target, progress }: DeploymentRun, { facts }: LabInspection): void {
  const node = findMaintenance(facts, target.hosts)?.node
  if (node === undefined || node === findNodeInMaintenance(progress) || !facts.has(node)) return
  const what = `${node} has just gone into maintenance`
  throw refused('node-in-maintenance', node, { what, next: 'deploy again', exit: 5 })
}

/** The node would come back with settings that the others no longer accept, and could not be reached to correct them. */
export function refuseClusterChangesInMaintenance(run: DeploymentRun, comparison: HostComparison): void {
  const { before, target, assessment, membershipPlan } = comparison
  const node = findNodeInMaintenance(run.progress)
  if (node === undefined || isLeftOutByRequest(run, node)) return
  const groups = [before, target].flatMap(listRenderedGroups).filter((group) => isVpnOfNode(group, node))
  const services = new Set([
    ...groups.map(({ id }) => id.split('.')[0]),
    ...run.renderers.filter((renderer) => renderer.cluster !== undefined).map(({ service }) => service),
  ])
  const changed = new Set(assessment.changes.map(({ service }) => service).filter((service) => services.has(service)))
  if (membershipPlan !== null) changed.add(membershipPlan.service)
  if (changed.size === 0) return
  throw refused('node-in-maintenance', node, {
    what: `${[...changed].join(', ')} cannot be changed while ${node} is in maintenance, because ${node} might not be able to rejoin`,
    next: `run "quorate maintenance end ${node} --apply" first, or undo that change; if ${node} will not come back, add --without ${node}`,
    suggests: { without: [node] },
  })
}

/** A VPN provides a network on top of another one. */
function isVpnOfNode({ members }: Group, node: string): boolean {
  return members.some(
    ({ host, needs, provides }) => host === node && needs.length > 0 && provides.some((id) => id.startsWith('net:')),
  )
}
