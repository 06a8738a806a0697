/** Forms the Proxmox VE cluster during a rollout, just before the first step that needs it. */
import type { Step } from '../../rollout/rollout.ts'
import { estimateClusterChange } from '../../hosts/operations/durations.ts'
import { formProxmoxCluster } from '../../proxmox/cluster/change-membership.ts'
import { isPmxcfsPath, type ClusterMembershipPlan } from '../../proxmox/cluster/plan-membership.ts'
import type { OperationKind, DeployContext } from '../../engine/operation-kind.ts'
import { highestDeployedSerialNumbers } from '../../hosts/state/assess.ts'
import { markGroupChangesAppliedByHand } from '../../hosts/state/assumed-state.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { inspectHostsConcurrently } from '../../hosts/state/survey.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { mapValues, filterValues } from '../../../../renderers/shared/collections.ts'
import { defineOperation } from './define.ts'

export const clusterMembership: OperationKind = {
  plan({ state }) {
    const plan = state?.membershipPlan ?? null
    if (state === null || plan === null) return []
    const steps = state.rollout.waves.flat().filter((step) => needsCluster(step, plan))
    if (steps.length === 0) return []
    const formation = defineOperation('cluster-membership', plan.cluster.name, {
      title: describeMembership(plan, { create: 'create', join: 'add', leave: 'remove' }),
      done: describeMembership(plan, { create: 'created', join: 'added', leave: 'removed' }),
      when: 'before-step',
      steps: steps.map(({ id }) => id),
      blocksAllSteps: true,
      pointOfNoReturn: 'this run has started to form the cluster, which depends on these changes',
      duration: estimateClusterChange(plan.founder !== null, plan.joiningNodes.length + plan.leavingNodes.length),
      async run(context, onStart) {
        await formProxmoxCluster({ ...context.run, onStart }, plan)
        const refreshed = await refreshStateAfterFormation(context, plan.service)
        return { update: (latest) => ({ ...latest, state: refreshed }) }
      },
    })
    return [formation]
  },
}

function describeMembership(plan: ClusterMembershipPlan, verbs: Record<'create' | 'join' | 'leave', string>): string {
  const joining = plan.joiningNodes.map(({ host }) => host)
  const actions: string[] = []
  if (plan.founder !== null) actions.push(`${verbs.create} the cluster on ${plan.founder.host}`)
  if (joining.length > 0) actions.push(`${verbs.join} ${joining.join(', ')} to the cluster`)
  if (plan.leavingNodes.length > 0) actions.push(`${verbs.leave} ${plan.leavingNodes.join(', ')} from the cluster`)
  return actions.join(' and ')
}

/**
 * A step that writes only to current cluster members does not need the join to happen first. A joining node receives
 * the shared files when it joins, so the step waits neither for that node nor for its network.
 */
function needsCluster({ writes }: Step, { cluster, existingMembers, leavingNodes }: ClusterMembershipPlan): boolean {
  const shared = writes.some(({ changes }) => changes.some(({ path }) => isPmxcfsPath(path)))
  const nodeWrites = writes.filter(({ host }) => cluster.nodes.some((node) => node.host === host))
  const isSettled =
    leavingNodes.length === 0 && nodeWrites.every(({ host }) => existingMembers.some((member) => member.host === host))
  return shared && nodeWrites.length > 0 && !isSettled
}

/** Rereads corosync.conf, because pvecm has written it. The state already has the expected content of all else. */
async function refreshStateAfterFormation({ run, state }: DeployContext, service: string): Promise<RolloutState> {
  const { target } = state
  const { facts: fresh } = await inspectHostsConcurrently(run.session, target, [...state.facts.keys()])
  const parts = Object.values(target.hosts).flatMap((bundle) => bundle.parts.filter((part) => part.service === service))
  const reread = new Set(parts.flatMap(({ files }) => files.map(({ path }) => path)).filter(isPmxcfsPath))
  const facts = new Map([...state.facts].map(([host, fact]) => [host, mergeFreshFacts(fact, fresh.get(host), reread)]))
  const serialIds = mapValues(state.serialPaths, ({ id }) => id)
  const serials = { ...state.serials, ...highestDeployedSerialNumbers(fresh, serialIds) }
  const assumed = markGroupChangesAppliedByHand({ ...target, hosts: state.assumed }, target, [service]).hosts
  return { ...state, facts, assumed, serials, membershipPlan: null }
}

function mergeFreshFacts(planned: HostFacts, fresh: HostFacts | undefined, reread: ReadonlySet<string>): HostFacts {
  if (fresh === undefined) return planned
  const paths = { ...planned.paths, ...filterValues(fresh.paths, (_, path) => reread.has(path)) }
  const kept = planned.managed.filter(({ path }) => !reread.has(path))
  const managed = [...kept, ...fresh.managed.filter(({ path }) => reread.has(path))]
  return { ...planned, pve: fresh.pve, ha: fresh.ha, paths, managed }
}
