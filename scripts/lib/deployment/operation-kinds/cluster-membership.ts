/** Forms the Proxmox VE cluster during a rollout, just before the first step that needs it. */
import type { LabRendering } from '../../bundle/rendering.ts'
import type { Step } from '../../rollout/rollout.ts'
import type { Session } from '../host/session.ts'
import { estimateClusterChange } from '../operations/durations.ts'
import { formProxmoxCluster } from '../proxmox-cluster/form-cluster.ts'
import type { ClusterMembershipPlan } from '../proxmox-cluster/plan-membership.ts'
import { isPmxcfsPath } from '../proxmox-cluster/predict-joined-facts.ts'
import type { OperationKind } from '../run/operation-kind.ts'
import { highestDeployedSerialNumbers } from '../state/assess.ts'
import { markGroupChangesAppliedByHand } from '../state/assumed-state.ts'
import type { HostFacts } from '../state/facts.ts'
import { inspectHostsConcurrently } from '../state/survey.ts'
import type { RolloutState } from '../step/rollout-state.ts'

export const clusterMembership: OperationKind = {
  plan({ state }) {
    const formation = state?.formation ?? null
    if (state === null || formation === null) return []
    const steps = state.rollout.waves.flat().filter((step) => needsCluster(step, formation))
    if (steps.length === 0) return []
    return [
      {
        kind: 'cluster-membership',
        subject: formation.cluster.name,
        title: describeMembership(formation, { create: 'create', join: 'add', leave: 'remove' }),
        done: describeMembership(formation, { create: 'created', join: 'added', leave: 'removed' }),
        hosts: [],
        when: 'before-step',
        steps: steps.map(({ id }) => id),
        blocksAllSteps: true,
        pointOfNoReturn: 'this run has started to form the cluster, which depends on these changes',
        duration: estimateClusterChange(formation.founder !== null, formation.joins.length + formation.leaves.length),
        async run({ run, state: planned }, begins) {
          await formProxmoxCluster({ ...run, begins }, formation)
          const formed = await refreshStateAfterFormation(run.session, planned, formation)
          return { update: (context) => ({ ...context, state: formed }) }
        },
      },
    ]
  },
}

function describeMembership(
  { founder, joins, leaves }: ClusterMembershipPlan,
  verbs: Readonly<Record<'create' | 'join' | 'leave', string>>,
): string {
  return [
    ...(founder === null ? [] : [`${verbs.create} the cluster on ${founder.host}`]),
    ...(joins.length === 0 ? [] : [`${verbs.join} ${joins.map(({ host }) => host).join(', ')} to the cluster`]),
    ...(leaves.length === 0 ? [] : [`${verbs.leave} ${leaves.join(', ')} from the cluster`]),
  ].join(' and ')
}

/**
 * A step that writes only to current cluster members does not need the join to happen first. A joining node receives
 * the shared files when it joins, so the step waits neither for that node nor for its network.
 */
function needsCluster({ writes }: Pick<Step, 'writes'>, { cluster, inside, leaves }: ClusterMembershipPlan): boolean {
  const shared = writes.some(({ changes }) => changes.some(({ path }) => isPmxcfsPath(path)))
  const nodeWrites = writes.filter(({ host }) => cluster.nodes.some((node) => node.host === host))
  const isSettled = leaves.length === 0 && nodeWrites.every(({ host }) => inside.some((member) => member.host === host))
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
    formation: null,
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
