/** Keeps backing up a guest with "destroy" for as long as it exists. */
import { runsProxmox } from '../../../../renderers/renderer.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { backupJobsPath } from '../../bundle/guests/withhold-guests.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type { DeployContext, DeployOperation, OperationKind, PlanInput } from '../../engine/operation-kind.ts'
import type { DeploymentRun, LockedRun } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { replaceJobsFile } from '../../hosts/client/proxmox-config.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import type { OperationEffect } from '../../hosts/operations/operation.ts'
import { findBundleFile } from '../../hosts/state/bundle-lookup.ts'
import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import { listGuestStatesOnHost } from '../../hosts/state/guest-state.ts'
import { pmxcfsInstanceId } from '../../hosts/state/pmxcfs-sharing.ts'
import { coversGuest, parseBackupJobs } from '../../proxmox/cluster/config/backup-coverage.ts'
import { readPveConfigFiles } from '../../proxmox/cluster/config/config-files.ts'
import { addLeavingJob, listVmidsWithLeavingJob, removeLeavingJob } from '../../proxmox/cluster/config/leaving-jobs.ts'
import { findGuestNow } from '../destruction/settle-destruction.ts'
import { defineBookkeeping } from './define.ts'

/** A guest with "destroy" that these steps take out of its backup job. */
interface LeavingGuest {
  readonly name: string
  readonly vmid: number
  /** A node that has the job. */
  readonly node: string
  readonly job: string
  readonly steps: readonly number[]
}

/** Comes after the destructions, so that a run in which one fails keeps the job. */
export const leavingJobs: OperationKind = {
  async plan(input) {
    const { run, facts, state } = input
    const operations: DeployOperation[] = []
    for (const nodes of groupNodesByCluster(run, facts)) {
      const leaving = state === null ? [] : listLeavingGuests(run, state, nodes)
      operations.push(...leaving.map(planCopy), ...(await planRemovals(input, nodes[0]!, leaving)))
    }
    return operations
  },

  planCleanup: ({ run, state }) =>
    groupNodesByCluster(run, state.facts)
      .flatMap((nodes) => listLeavingGuests(run, state, nodes))
      .map(planUndo),
}

/** Without a cluster, each node has its own jobs.cfg. */
function groupNodesByCluster(run: DeploymentRun, facts: LabFacts): readonly (readonly HostFacts[])[] {
  const nodes = [...facts.values()].filter(
    ({ host }) => runsProxmox(run.target.hosts[host]) && isSelectedByOnly(run, host),
  )
  return [...Map.groupBy(nodes, pmxcfsInstanceId).values()]
}

function listLeavingGuests(
  { target }: DeploymentRun,
  { rollout }: RolloutState,
  nodes: readonly HostFacts[],
): readonly LeavingGuest[] {
  if (target.guestsToDestroy === undefined) return []

  const isNode = (host: string) => nodes.some((each) => each.host === host)
  const steps = rollout.waves
    .flat()
    .filter(({ writes }) =>
      writes.some(({ host, changes }) => isNode(host) && changes.some(({ path }) => path === backupJobsPath)),
    )
    .map(({ id }) => id)
  if (steps.length === 0) return []

  const node = nodes[0]!.host
  const existing = nodes.flatMap(listGuestStatesOnHost).filter((guest) => guest.node !== null)
  const leaving: LeavingGuest[] = []
  for (const [name, { vmid }] of Object.entries(target.guestsToDestroy)) {
    const [job] = nodes.flatMap(({ manifest }) => findJob(manifest, vmid) ?? [])
    const losesJob = job !== undefined && findJob(target.hosts[node], vmid) === undefined
    if (losesJob && existing.some((guest) => guest.vmid === vmid)) leaving.push({ name, vmid, node, job, steps })
  }
  return leaving
}

/** The ID of the bundle's job that backs the guest up. */
function findJob(bundle: HostConfigBundle | null | undefined, vmid: number): string | undefined {
  const entries = Object.values(findBundleFile(bundle, backupJobsPath)?.entries ?? {})
  return parseBackupJobs(entries.join('\n')).find((job) => coversGuest(job, { vmid }))?.id
}

function planCopy(guest: LeavingGuest): DeployOperation {
  const { name, node, job, steps } = guest
  return defineBookkeeping('keep-backups', name, {
    title: 'give it a backup job of its own, until it is destroyed',
    done: 'gave it a backup job of its own',
    when: 'before-step',
    steps,
    queue: 'backup jobs',
    run: ({ run }) =>
      editJobs(run, node, (text) => {
        const live = parseBackupJobs(text).find(({ id }) => id === job)
        return live === undefined ? text : addLeavingJob(text, live, guest)
      }),
  })
}

/** The rollback may not have reached the step that took the guest out of its job. */
function planUndo({ name, vmid, node, job }: LeavingGuest): DeployOperation {
  return defineBookkeeping('undo-keep-backups', name, {
    title: "leave its backups to the lab's job",
    done: "left its backups to the lab's job",
    when: 'after-rollback',
    queue: 'backup jobs',
    run: ({ run }) =>
      editJobs(run, node, (text) => {
        const isBack = parseBackupJobs(text).some((each) => each.id === job && coversGuest(each, { vmid }))
        return isBack ? removeLeavingJob(text, vmid) : text
      }),
  })
}

/** A guest whose file has been deleted meanwhile keeps its job, because that change has no review of its own. */
async function planRemovals(
  { run: planned, earlier }: PlanInput,
  fact: HostFacts,
  leaving: readonly LeavingGuest[],
): Promise<readonly DeployOperation[]> {
  const { guestOrder = [], guestsToDestroy = {} } = planned.target
  const node = fact.host
  const states = listGuestStatesOnHost(fact)
  const destroyedNow = earlier.filter(({ kind }) => kind === 'destroy-guest').map(({ subject }) => subject)

  // The facts have the file only if the lab has a job.
  const mayHaveJobs = Object.keys(guestsToDestroy).length > 0 || states.some((each) => each.destruction !== undefined)
  const text =
    fact.texts[backupJobsPath] ?? (mayHaveJobs ? (await readPveConfigFiles(planned.session, node))['jobs.cfg'] : '')

  return unique([...listVmidsWithLeavingJob(text), ...leaving.map(({ vmid }) => vmid)]).flatMap((vmid) => {
    const state = states.find((each) => each.vmid === vmid)
    const isGone = state?.node === null || state?.kind === 'reappeared'
    const isObsolete = isGone || guestOrder.some((guest) => guest.vmid === vmid)
    if (!isObsolete && !destroyedNow.some((name) => guestsToDestroy[name]?.vmid === vmid)) return []

    return defineBookkeeping('end-kept-backups', `${vmid} on ${node}`, {
      title: 'remove the backup job that it has had outside the lab',
      done: 'removed the backup job that it had outside the lab',
      when: 'after-rollout',
      queue: 'backup jobs',
      isOptional: true,
      async run({ run }) {
        if (!isObsolete && (await findGuestNow(run.commands, node, vmid)) !== null) return 'nothing-to-do'
        return await editJobs(run, node, (current) => removeLeavingJob(current, vmid))
      },
    })
  })
}

async function editJobs(
  { session }: LockedRun,
  node: string,
  edit: (text: string) => string,
): Promise<OperationEffect<DeployContext>> {
  const { 'jobs.cfg': before } = await readPveConfigFiles(session, node)
  const after = edit(before)
  if (after === before) return 'nothing-to-do'

  // The host script accepts no empty field.
  await replaceJobsFile(session, node, before, after === '' ? '\n' : after)
  return {}
}
