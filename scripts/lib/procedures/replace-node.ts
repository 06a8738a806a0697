/** Removes a permanently failed node from its cluster, so that a new server can join under the same name. */
import { refuseRemovingNodesWithCephDaemons } from '../proxmox/cluster/ceph-daemons.ts'
import type { Id } from '../../../renderers/shared/model/lab.ts'
import { asFailure, FailureError, refused, reworded } from '../failure.ts'
import { inspectHost } from '../hosts/state/inspect.ts'
import { defaultDeployOptions, type DeployRequest } from '../engine/request.ts'
import type { Session } from '../hosts/session.ts'
import { findChangedKeyPairs } from '../engine/step/files/generated-keys.ts'
import { withLockedRun, inspectHostsBeforeLocking } from '../deploy/start.ts'
import { inspectHostsConcurrently } from '../hosts/state/survey.ts'
import type { LabFacts, HostFacts } from '../hosts/state/facts.ts'
import { readPmxcfsMembersFile } from '../proxmox/cluster/quorum.ts'
import type { GuestNameHistory } from '../bundle/guests/guest-renames.ts'
import { planGuestRescue, type RescuePlan } from '../proxmox/cluster/rescue-guests.ts'
import {
  refuseIfReplacedNodeStillRuns,
  checkNodeCanBeReplaced,
  type ReplacedNodeMembership,
} from '../proxmox/cluster/check-node-replacement.ts'
import { queryHostStatus } from '../hosts/client/inspection.ts'
import { refuseIfPreflightCheckFails } from '../deploy/preflight.ts'
import { killedRun } from '../deploy/operation-kinds/killed-run.ts'
import { planReplacementOperations } from '../deploy/operation-kinds/node-replacement.ts'
import { describeStateAfterFailure, type OperationRecord } from '../hosts/operations/operation.ts'
import { resumeEarlierRuns } from '../deploy/execute-run.ts'
import { mapStoppedGuests } from '../engine/left-out.ts'
import { withDeploymentRun, type LockedRun } from '../engine/run.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { isMissing, listGuestStates } from '../hosts/state/guest-state.ts'

type SharedRequestKeys =
  'target' | 'renderers' | 'apply' | 'without' | 'connect' | 'clock' | 'report' | 'owner' | 'run' | 'token'

export interface ReplacementRequest
  extends Pick<DeployRequest, SharedRequestKeys | 'checkout' | 'interruption'>, GuestNameHistory {
  readonly node: string
  /** The administrator confirms that the old server is off and will never boot from its old disks again. */
  readonly isOldServerOff: boolean
}

export interface ReplacementPlan extends RescuePlan {
  /** Read without the lease. */
  readonly facts: LabFacts
  /** The node's cluster membership at the time of planning. */
  readonly membership: ReplacedNodeMembership
  /** The hosts that the replacement must skip: the node's unreachable guests and the hosts named with --without. */
  readonly without: readonly string[]
  /** The guests that are stopped on purpose. The deployment that follows finds them itself. */
  readonly stoppedGuests?: readonly string[]
  /** Key pairs that the old server generated. The new server generates different ones. */
  readonly replacedKeyIds: readonly Id[]
  /** The names of the lab's guests by VMID. `quorate restore` knows only these. */
  readonly labGuests: ReadonlyMap<string, string>
}

/**
 * Checks which hosts are reachable and what the old server left behind. Writes nothing on any host. Throws a
 * FailureError if the node may not be replaced.
 */
export async function planNodeReplacement(request: ReplacementRequest): Promise<ReplacementPlan> {
  const { node } = request
  return await withDeploymentRun(toDeployRequest(request, request.without), async (run) => {
    const { session } = run
    await refuseUnreachable(session, node)
    const without = unique([...request.without, ...(await findUnreachableGuests(session, request))])
    const facts = await inspectHostsBeforeLocking({ ...run, without })
    const found = await inspectReplacement(session, facts, request)
    const labGuests = new Map(request.target.guestOrder?.map(({ vmid, name }) => [String(vmid), name]))
    const stoppedGuests = [...mapStoppedGuests(run.progress).keys()]
    return { ...found, facts, without, stoppedGuests, labGuests, replacedKeyIds: findChangedKeyPairs(node, run, facts) }
  })
}

/**
 * Prepares the cluster for the new server. An ordinary deployment then joins the server and deploys its services.
 * Throws a FailureError if the replacement is refused. Safe to run again after an interruption. Returns the
 * records of its operations.
 */
export async function prepareNodeReplacement(
  request: ReplacementRequest,
  plan: ReplacementPlan,
): Promise<readonly OperationRecord[]> {
  if (plan.membership.state === 'joined') return []
  const prepare = async (run: LockedRun) => {
    const facts = await resumeEarlierRuns(run, [killedRun])
    // Inspect again, because another run may have made changes before the lease was taken.
    const { membership, guests } = await inspectReplacement(run.session, facts, request)
    await run.progress.operations.run(planReplacementOperations(membership, guests), { run })
  }
  return await withDeploymentRun(
    toDeployRequest(request, [...plan.without, ...(plan.stoppedGuests ?? [])]),
    async (run) => {
      run.progress.facts = plan.facts
      try {
        await withLockedRun(run, prepare)
        return run.progress.operations.listRecords()
      } catch (thrown) {
        const error = asFailure(thrown)
        const now = describeStateAfterFailure(error.failure.now, run.progress.operations.listRecords(), false)
        throw reworded(error, { now })
      }
    },
  )
}

function toDeployRequest(request: ReplacementRequest, without: readonly string[]): DeployRequest {
  const replacement = { without, secrets: null, commit: null, deployLast: [], replacementNode: request.node }
  return { ...defaultDeployOptions, ...request, ...replacement }
}

async function inspectReplacement(session: Session, facts: LabFacts, request: ReplacementRequest) {
  const { node, target, apply, isOldServerOff } = request
  const pullAdvice = 'run "git pull" and try again'
  await refuseIfPreflightCheckFails('ownership', { request, facts, command: 'replace', pullAdvice })
  const nodes = [...facts.values()].filter(({ pve }) => pve !== null)
  const readMembers = async ({ host }: HostFacts) => [host, await readPmxcfsMembersFile(session, host)] as const
  const members = new Map(await Promise.all(nodes.map(readMembers)))
  const peer = nodes.find(({ host, pve }) => host !== node && pve?.cluster != null)
  // The entries of /etc/pve/replaced.
  const replaced = peer === undefined ? [] : (await queryHostStatus(session, peer.host, {})).replaced
  const entries = replaced.map(({ path }) => path)
  const membership = checkNodeCanBeReplaced(node, { facts, members, isReplacementRecorded: entries.includes(node) })
  if (membership.state === 'taken')
    await refuseIfReplacedNodeStillRuns(session, membership, target.hosts[node]?.way.addresses ?? [])
  if (membership.state !== 'joined')
    await refuseRemovingNodesWithCephDaemons(session, [...facts.values()], [node], 'be replaced')
  const rescue = await planGuestRescue(session, membership, entries, request)
  if (apply && membership.state === 'taken' && !isOldServerOff)
    throw refused('replace-unconfirmed', node, {
      what: `you have not confirmed that the old ${node} is permanently off; if it ever booted from its old disks again, it could break the cluster`,
      next: "power it off (on site or in your provider's console), make sure that it stays off, and run again with --off-for-good",
    })
  return { membership, ...rescue }
}

/** The guests that were lost with the node or do not respond on it, wherever the lab puts them. */
async function findUnreachableGuests(session: Session, request: ReplacementRequest): Promise<readonly string[]> {
  const { node, target, without } = request
  const bundles = Object.values(target.hosts)
  const nodes = bundles.filter(({ kind }) => kind === 'node').map(({ host }) => host)
  const peers = nodes.filter((host) => host !== node && !without.includes(host))
  const { facts } = await inspectHostsConcurrently(session, target, peers)
  const stranded = listGuestStates(facts).filter((state) => state.report?.node === node || isMissing(state))
  const isStranded = (vmid: number | undefined) => stranded.some((each) => each.vmid === vmid)
  const affected = bundles.filter(
    ({ kind, way }) => kind === 'guest' && (way.via[0] === node || isStranded(way.guest?.vmid)),
  )
  const withFiles = affected.filter(({ parts }) => parts.length > 0).map(({ host }) => host)
  const { unreachable } = await inspectHostsConcurrently(session, target, withFiles)
  const hasJoined = (await inspectHost(node, session)).pve?.cluster != null
  const isOnNewServer = (vmid: number | undefined) =>
    hasJoined && stranded.some((each) => each.vmid === vmid && each.node === node)
  const withoutFiles = affected.filter(
    ({ parts, way: { guest } }) => parts.length === 0 && isStranded(guest?.vmid) && !isOnNewServer(guest?.vmid),
  )
  return [...unreachable.keys(), ...withoutFiles.map(({ host }) => host)]
}

async function refuseUnreachable(session: Session, node: string): Promise<void> {
  try {
    await inspectHost(node, session)
  } catch (error) {
    if (!(error instanceof FailureError) || error.exit === 5) throw error
    throw refused(error.failure.code, node, {
      what: `the new server for ${node} cannot be inspected: ${error.failure.what}`,
      next: `install Proxmox VE on it with the host name ${node}, write its address in nodes/${node}.yaml, pin its host key (quorate trust ${node}=SHA256:… --replace ${node}), and run again`,
      cause: error,
    })
  }
}
