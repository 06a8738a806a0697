/** Forms the Proxmox VE cluster during a rollout, just before the first step that needs it. */
import type { LabRendering } from '../../bundle/rendering.ts'
import type { Step } from '../../rollout/rollout.ts'
import type { Session } from '../../hosts/session.ts'
import { estimateClusterChange } from '../../hosts/operations/durations.ts'
import { formProxmoxCluster } from '../../proxmox/cluster/change-membership.ts'
import { isPmxcfsPath, type ClusterMembershipPlan } from '../../proxmox/cluster/plan-membership.ts'
import type { OperationKind } from '../../engine/operation-kind.ts'
import { highestDeployedSerialNumbers } from '../../hosts/state/assess.ts'
import { markGroupChangesAppliedByHand } from '../../hosts/state/assumed-state.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { inspectHostsConcurrently } from '../../hosts/state/survey.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'

export const clusterMembership: OperationKind = {
  plan({ state }) {
    const membershipPlan = state?.membershipPlan ?? null
    if (state === null || membershipPlan === null) return []
    const steps = state.rollout.waves.flat().filter((step) => needsCluster(step, membershipPlan))
    if (steps.length === 0) return []
    return [
      {
        kind: 'cluster-membership',
        subject: membershipPlan.cluster.name,
        title: describeMembership(membershipPlan, { create: 'create', join: 'add', leave: 'remove' }),
        done: describeMembership(membershipPlan, { create: 'created', join: 'added', leave: 'removed' }),
        hosts: [],
        when: 'before-step',
        steps: steps.map(({ id }) => id),
        blocksAllSteps: true,
        pointOfNoReturn: 'this run has started to form the cluster, which depends on these changes',
        duration: estimateClusterChange(
          membershipPlan.founder !== null,
          membershipPlan.joiningNodes.length + membershipPlan.leavingNodes.length,
        ),
        async run({ run, state: planned }, onStart) {
          await formProxmoxCluster({ ...run, onStart }, membershipPlan)
          const refreshed = await refreshStateAfterFormation(run.session, planned, membershipPlan)
          return { update: (context) => ({ ...context, state: refreshed }) }
        },
      },
    ]
  },
}

function describeMembership(
  { founder, joiningNodes, leavingNodes }: ClusterMembershipPlan,
  verbs: Readonly<Record<'create' | 'join' | 'leave', string>>,
): string {
  return [
    ...(founder === null ? [] : [`${verbs.create} the cluster on ${founder.host}`]),
    ...(joiningNodes.length === 0
      ? []
      : [`${verbs.join} ${joiningNodes.map(({ host }) => host).join(', ')} to the cluster`]),
    ...(leavingNodes.length === 0 ? [] : [`${verbs.leave} ${leavingNodes.join(', ')} from the cluster`]),
  ].join(' and ')
}

/**
 * A step that writes only to current cluster members does not need the join to happen first. A joining node receives
 * the shared files when it joins, so the step waits neither for that node nor for its network.
 */
function needsCluster(
  { writes }: Pick<Step, 'writes'>,
  { cluster, existingMembers, leavingNodes }: ClusterMembershipPlan,
): boolean {
  const shared = writes.some(({ changes }) => changes.some(({ path }) => isPmxcfsPath(path)))
  const nodeWrites = writes.filter(({ host }) => cluster.nodes.some((node) => node.host === host))
  const isSettled =
    leavingNodes.length === 0 && nodeWrites.every(({ host }) => existingMembers.some((member) => member.host === host))
  return shared && nodeWrites.length > 0 && !isSettled
}

/**
 * Rereads corosync.conf, because pvecm has written it. The rollout state already has the expected content of everything
 * else.
 */
async function refreshStateAfterFormation(
  session: Session,
  state: RolloutState,
  { service }: ClusterMembershipPlan,
): Promise<RolloutState> {
  const { facts: fresh } = await inspectHostsConcurrently(session, state.target, [...state.facts.keys()])
  const servicePaths = sharedServicePaths(state.target, service)
  const facts = new Map(
    [...state.facts].map(([host, planned]) => [host, mergeFreshFacts(planned, fresh.get(host), servicePaths)] as const),
  )
  const ids = Object.fromEntries(Object.entries(state.serialPaths).map(([path, { id }]) => [path, id]))
  const assumed = markGroupChangesAppliedByHand({ ...state.target, hosts: state.assumed }, state.target, [
    service,
  ]).hosts
  return {
    ...state,
    facts,
    assumed,
    serials: { ...state.serials, ...highestDeployedSerialNumbers(fresh, ids) },
    membershipPlan: null,
  }
}

function sharedServicePaths({ hosts }: LabRendering, service: string): ReadonlySet<string> {
  const parts = Object.values(hosts).flatMap((bundle) => bundle.parts.filter((part) => part.service === service))
  return new Set(parts.flatMap(({ files }) => files.map(({ path }) => path)).filter(isPmxcfsPath))
}

function mergeFreshFacts(
  planned: HostFacts,
  fresh: HostFacts | undefined,
  servicePaths: ReadonlySet<string>,
): HostFacts {
  if (fresh === undefined) return planned
  const freshPaths = Object.entries(fresh.paths).filter(([path]) => servicePaths.has(path))
  const managed = [
    ...planned.managed.filter(({ path }) => !servicePaths.has(path)),
    ...fresh.managed.filter(({ path }) => servicePaths.has(path)),
  ]
  return {
    ...planned,
    pve: fresh.pve,
    ha: fresh.ha,
    paths: { ...planned.paths, ...Object.fromEntries(freshPaths) },
    managed,
  }
}
