/**
 * Every check that can refuse a run before its first step, in the order in which they run. They are grouped by what has to be known by then. `upkeep`,
 * `restore-test`, `replace` and `release` run the ownership checks too.
 */
import { refusePartialMembershipChange, type ClusterMembershipPlan } from '../proxmox-cluster/plan-membership.ts'
import { refuseReinstalledMember } from '../proxmox-cluster/replacement-server.ts'
import type { DeployRequest } from '../request.ts'
import { refuseDisabledUnits } from '../state/disabled-units.ts'
import type { HostFacts } from '../state/facts.ts'
import { deployedRendering } from '../state/deployed-rendering.ts'
import type { RolloutState } from '../step/rollout-state.ts'
import { refuseUnpreparedSshd } from '../step/sshd-prerequisites.ts'
import { refuseUnreachableNewEndpoints, refuseUnpinnedEndpoints } from '../step/verify-ssh-access.ts'
import type { HostComparison } from './compare-with-hosts.ts'
import type { PlannerInput } from './plan-or-refuse.ts'
import { refuseBlockedTraffic } from './refusals/refuse-blocked-traffic.ts'
import { refuseClusterDamage } from './refusals/refuse-cluster-damage.ts'
import { refuseStaleCheckout } from './refusals/refuse-stale-checkout.ts'
import { refuseGuestStorageMismatch } from './refusals/refuse-storage-mismatch.ts'
import { refuseUnacceptedRisks } from './refusals/refuse-risks.ts'
import { refuseOverrideOutsideOnly, refuseUnmanagedFiles } from './refusals/refuse-unmanaged-files.ts'
import { refuseUnreviewed } from './refusals/refuse-unreviewed.ts'
import { refuseSshKeyLockout } from './refusals/refuse-key-lockout.ts'
import { refuseHostsWithoutSystemd } from './refusals/refuse-without-systemd.ts'
import { refuseHostNameMismatch, refuseNodeAddressChange } from './refusals/refuse-wrong-identity.ts'
import type { DeploymentRun } from './run.ts'

export type OwnershipRequest = Pick<DeployRequest, 'target' | 'apply' | 'report' | 'isInHistory'>

/** What the checks of each stage are given. */
interface PreflightContexts {
  readonly ownership: {
    readonly request: OwnershipRequest
    readonly facts: ReadonlyMap<string, HostFacts>
    /** What to do about a clone that is behind the hosts. Defaults to the advice for `deploy`. */
    readonly pullAdvice?: string
  }
  readonly membership: { readonly run: DeploymentRun; readonly facts: ReadonlyMap<string, HostFacts> }
  readonly options: { readonly run: DeploymentRun; readonly formation: ClusterMembershipPlan | null }
  readonly files: { readonly run: DeploymentRun; readonly comparison: HostComparison }
  readonly rollout: {
    readonly run: DeploymentRun
    readonly comparison: HostComparison
    readonly plannerInput: PlannerInput
    readonly state: RolloutState
  }
  readonly access: { readonly run: DeploymentRun; readonly state: RolloutState }
}

/** Throws a FailureError to refuse. A check that learns something the rollout needs returns an updated context. */
type PreflightCheck<Context> = (context: Context) => Promise<Context | void> | void

type PreflightChecks = {
  readonly [Stage in keyof PreflightContexts]: Readonly<Record<string, PreflightCheck<PreflightContexts[Stage]>>>
}

const preflightChecks: PreflightChecks = {
  ownership: {
    hostsBelongToThisLab({ request, facts }) {
      deployedRendering(request.target.lab, facts.values())
    },
    async cloneIsNotBehindHosts({ request, facts, pullAdvice }) {
      await refuseStaleCheckout(facts, request, pullAdvice)
    },
  },

  membership: {
    noMemberWasReinstalled({ run, facts }) {
      refuseReinstalledMember(facts, run)
    },
  },

  options: {
    onlyIncludesJoiningAndLeavingNodes({ run, formation }) {
      refusePartialMembershipChange(formation, run.only)
    },
    async joiningNodesHaveTheirHostNames({ run, formation }) {
      await refuseHostNameMismatch(run, formation)
    },
    onlyIncludesOverriddenHosts({ run }) {
      refuseOverrideOutsideOnly(run)
    },
  },

  files: {
    async noEditedOrUnmanagedFileIsOverwritten({ run, comparison: { facts, target, assessment, formation } }) {
      await refuseUnmanagedFiles(run, { facts, target, found: assessment, isForming: formation !== null })
    },
  },

  rollout: {
    hostsCanRunRollbackTimers({ state }) {
      refuseHostsWithoutSystemd(state.facts, state.rollout)
    },
    rolloutWasReviewed({ run, state, plannerInput, comparison }) {
      refuseUnreviewed(run, state.rollout, { ...plannerInput, changes: comparison.allChanges })
    },
    async adoptedUnitsAreEnabled({ run, state, comparison }) {
      await refuseDisabledUnits(run.session, comparison.target, state.rollout, comparison.adopted)
    },
    async deployerKeepsItsSshKey({ run, state, comparison }) {
      await refuseSshKeyLockout(run.session, comparison.target, state.rollout)
    },
    async risksAreRuledOutOrAccepted({ run, comparison }) {
      await refuseUnacceptedRisks(run, comparison.deployed, comparison.target)
    },
    guestsKeepTheirStorage({ state }) {
      refuseGuestStorageMismatch(state)
    },
    async nodesKeepTheirAddresses({ run, state }) {
      await refuseNodeAddressChange(run, state)
    },
    async proxmoxLosesNoData(context) {
      return { ...context, state: await refuseClusterDamage(context.run, context.state) }
    },
    async firewallCutsNoConnection({ run, state }) {
      await refuseBlockedTraffic(run, state)
    },
  },

  access: {
    async newUsersAndPortsGetOpened({ run, state: { rollout, before, target } }) {
      const deployedRoutes = Object.fromEntries(Object.values(before).map(({ host, way }) => [host, way]))
      await refuseUnpreparedSshd(run.session, rollout, { ...run.formerWays, ...deployedRoutes }, target.hosts)
    },
    async newEndpointsHavePinnedKeys({ run, state }) {
      await refuseUnpinnedEndpoints(run.session, state.rollout)
    },
    async newAddressesAnswer({ run, state: { rollout, before, target } }) {
      await refuseUnreachableNewEndpoints(run.session, rollout, before, target.hosts)
    },
  },
}

/** Runs the checks of one stage, and throws the FailureError of the first that refuses. */
export async function refuseIfCheckFails<Stage extends keyof PreflightContexts>(
  stage: Stage,
  context: PreflightContexts[Stage],
): Promise<PreflightContexts[Stage]> {
  const checks: readonly PreflightCheck<PreflightContexts[Stage]>[] = Object.values(preflightChecks[stage])
  let current = context
  for (const check of checks) current = (await check(current)) ?? current
  return current
}
