/** Takes freshly installed nodes to the running lab, with deployments before and after the guests' restore. */
import { refused, type ExitCode } from '../../failure.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { writeRecoveryRecords } from '../../hosts/client/recovery.ts'
import type { Operation } from '../../hosts/operations/operation.ts'
import { createOperationRunner } from '../../hosts/operations/runner.ts'
import { listBackups } from '../../proxmox/backups.ts'
import { refuseIfStopped } from '../../hosts/stop.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { planNodeFiles, type NodeArchive } from './node-files.ts'
import { needsRestore, type GuestWhereabouts, type GuestSurvey } from '../../deploy/restore/survey-guests.ts'
import type { RestoreContext } from '../../deploy/restore/request.ts'
import { listUnrestored, type RecoveryOutcome, type RecoveryTools } from './recovery.ts'
import { createGuestOutcome, restoreGuests, type GuestRestoreOutcome } from '../../deploy/restore/restore-guests.ts'

export interface RebuildRequest {
  readonly apply: boolean
  /** The administrator confirms that the old servers will never boot from their old disks again. */
  readonly offForGood: boolean
  readonly createEmpty: readonly string[]
  readonly archives: readonly NodeArchive[]
}

/** Can run again after any failure or interruption. Throws a FailureError if it stops outside a guest or deployment. */
export async function rebuildLab(tools: RecoveryTools, request: RebuildRequest): Promise<RecoveryOutcome> {
  const first = await tools.survey()
  refuseForeignGuests(first)
  if (request.apply && !request.offForGood)
    throw refused('replace-unconfirmed', 'quorate rebuild', {
      what: "you have not confirmed that the old servers are permanently off; two copies of the lab would share addresses and prune each other's backups",
      next: 'make sure that they stay off, and run again with --off-for-good; to test the backups, use "quorate restore-test"',
    })
  const deployment = await tools.deploy(listUnrestored(first), [])
  // Once the cluster is up, a problem in one restored guest must not keep the others down.
  if (deployment === 5 || (deployment !== 0 && !hasBegun(first))) return { guests: [], deployment }
  const nodeFiles = await tools.onNodes((context, survey) => prepareNodes(context, survey, request))
  const result = await restoreInRounds(tools, request, first, deployment !== 0)
  const otherBackups = await tools.onNodes(listBackupsOfOtherGuests, { apply: false })
  return { ...result, deployment: result.deployment ?? deployment, nodeFiles, otherBackups }
}

function refuseForeignGuests({ foreign }: GuestSurvey): void {
  if (foreign.length === 0) return
  throw refused('node-has-guests', unique(foreign.map(({ node }) => node)).join(', '), {
    what: `a rebuild needs freshly installed nodes, but these have guests: ${foreign.map(({ vmid, node }) => `${vmid} on ${node}`).join(', ')}`,
    next: 'for single guests run "quorate restore GUEST", for a dead node "quorate replace NODE", and to test the backups "quorate restore-test"',
  })
}

function hasBegun({ guests }: GuestSurvey): boolean {
  return guests.some(({ state }) => state?.recovery !== undefined)
}

/** Returns what was restored from the nodes' backups, or would be. */
async function prepareNodes(context: RestoreContext, survey: GuestSurvey, request: RebuildRequest): Promise<string[]> {
  // A guest that has appeared since the first survey would be recorded as lost.
  refuseForeignGuests(survey)
  const runner = createOperationRunner(({ title, subject }) => refuseIfStopped(context, `${title} (${subject})`))
  const unrecorded = survey.guests.filter(({ state }) => state?.recovery === undefined)
  const operations = [...unrecorded.map(recordAsLost), ...planNodeFiles(context.target, request.archives)]
  runner.setPlan(operations)
  if (context.apply) await runner.run(operations, context)
  const notable = runner.listRecords().filter(({ isRoutine, status }) => !isRoutine && status !== 'nothing-to-do')
  return notable.map(({ subject, title, done, status }) => `${subject}: ${status === 'done' ? done : title}`)
}

/** From now on, a deployment from any clone knows that the guest is not new. */
function recordAsLost({ guest: { name, node, vmid } }: GuestWhereabouts): Operation<RestoreContext> {
  return {
    kind: 'record-lost-guest',
    subject: name,
    title: 'record that it is lost',
    done: 'recorded that it is lost',
    hosts: [],
    when: 'before-rollout',
    queue: 'records',
    isRoutine: true,
    duration: typicalTime('bookkeeping'),
    run: ({ session }) => writeRecoveryRecords(session, node, [[vmid, { state: 'missing', isRebuild: true }]]),
  }
}

/** A deployment creates the empty guests, so the guests that need one of those take another round. */
async function restoreInRounds(
  tools: RecoveryTools,
  { apply, createEmpty }: RebuildRequest,
  first: GuestSurvey,
  hasFailedDeployment: boolean,
): Promise<RecoveryOutcome> {
  const describe = (found: GuestWhereabouts) =>
    createEmpty.includes(found.guest.name) ? 'empty' : needsRestore(found) ? 'unchecked' : 'already-restored'
  const outcomes = new Map(first.guests.map((found) => [found.guest.name, createGuestOutcome(found, describe(found))]))
  const finish = (deployment: ExitCode | null) => ({ guests: [...outcomes.values()], deployment })
  // Until a first run has defined the storages, there are no backups to look at.
  if (!apply && !hasBegun(first)) return finish(null)
  const isWaiting = ({ outcome, failure }: GuestRestoreOutcome) =>
    outcome === 'unchecked' || failure?.code === 'guest-dependency-missing'
  // A dry run assumes that the empty guests will be there.
  const isAwaited = ({ guest }: GuestWhereabouts) => apply || !createEmpty.includes(guest.name)
  for (let wouldRepeatFailure = hasFailedDeployment; ; wouldRepeatFailure = false) {
    const names = [...outcomes.values()].filter(isWaiting).map(({ guest }) => guest)
    const results =
      names.length === 0
        ? []
        : await tools.onNodes((context, { guests }) => restoreGuests(context, guests.filter(isAwaited), names))
    for (const result of results) outcomes.set(result.guest, result)
    if (!apply) return finish(null)
    const unrestored = listUnrestored(await tools.survey())
    const isToRestore = (name: string) => !createEmpty.includes(name) && unrestored.some((guest) => guest.name === name)
    const creatable = unrestored.filter(({ name, after }) => createEmpty.includes(name) && !after?.some(isToRestore))
    const hasRestored = results.some(({ outcome }) => outcome === 'restored')
    // Only a deployment can create an empty guest, and the failed step may have needed that guest.
    if (creatable.length === 0 && (wouldRepeatFailure || !hasRestored)) return finish(null)
    const deployment = await tools.deploy(
      unrestored.filter((guest) => !creatable.includes(guest)),
      creatable.map(({ name }) => name),
    )
    if (deployment !== 0 || creatable.length === 0 || results.length === 0) return finish(deployment)
  }
}

/** The newest backup of each VMID that the lab does not have. */
async function listBackupsOfOtherGuests(context: RestoreContext, { guests }: GuestSurvey): Promise<readonly string[]> {
  const { backups } = await listBackups(context.commands, context.nodes)
  const others = backups.filter(({ vmid }) => vmid !== null && !guests.some(({ guest }) => guest.vmid === vmid))
  return [...new Map(others.toReversed().map(({ vmid, id }) => [vmid, id])).values()].toSorted()
}
