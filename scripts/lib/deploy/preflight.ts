/**
 * Every check that can refuse a run before its first step, in running order. The checks are grouped into stages by the
 * information that they need. The other commands that reach hosts run the ownership checks too.
 */
import { mapConcurrently } from '../map-concurrently.ts'
import { uncollectedChecks, type Checks } from '../hosts/operations/checks.ts'
import { refuseRemovingNodesWithCephDaemons } from '../proxmox/cluster/ceph-daemons.ts'
import {
  listRemovedClusterMembers,
  refusePartialClusterJoinOrLeave,
  type ClusterMembershipPlan,
} from '../proxmox/cluster/plan-membership.ts'
import { refuseReinstalledClusterNode } from '../proxmox/cluster/check-node-replacement.ts'
import type { DeployRequest } from '../engine/request.ts'
import { refuseDisabledAdoptedUnits } from '../hosts/state/adopted.ts'
import { rebuildDeployedStateFromManifests } from '../hosts/state/deployed-rendering.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import type { RolloutState } from '../engine/step/rollout-state.ts'
import { refuseLoginsThatSshdWouldReject } from '../engine/step/sshd-prerequisites.ts'
import { refuseUnreachableNewSshEndpoints, refuseEndpointsWithoutPinnedKeys } from '../engine/step/verify-ssh-access.ts'
import { refuseStepsThatCephCannotSpare } from '../engine/ceph-gate.ts'
import type { RolloutPlannerInput } from '../engine/plan-or-refuse.ts'
import type { DeploymentRun } from '../engine/run.ts'
import { refuseLockstepWithoutStoppedGuests } from '../engine/stopped-guests.ts'
import { reportDeploymentWarningsOnce } from '../engine/report-warnings.ts'
import { listOpenWork } from '../hosts/open-work/list.ts'
import { refuseOpenWork, type ChangingCommand } from '../hosts/open-work/rules.ts'
import { attachDiskKind } from './operation-kinds/detached-disks.ts'
import type { TargetVsHostsComparison } from './compare-with-hosts.ts'
import { refuseClusterChangesInMaintenance } from './holds.ts'
import { refusePveAccountConflicts } from './refusals/refuse-account-conflicts.ts'
import { refuseFirewallBlockingLabTraffic } from './refusals/refuse-blocked-traffic.ts'
import { refuseDestructivePveConfigChange } from './refusals/refuse-cluster-damage.ts'
import { refuseOutageOfMovedGuests } from './refusals/refuse-outage-of-moved-guests.ts'
import { refuseUnsafePassthrough } from './refusals/refuse-unsafe-passthrough.ts'
import { refuseRepeatedFailure } from './refusals/refuse-repeated-failure.ts'
import { refuseStaleGitCheckout } from './refusals/refuse-stale-checkout.ts'
import { refuseDiskProblems } from './refusals/refuse-disk-problems.ts'
import { refuseGuestHardwareConflict } from './refusals/refuse-hardware-conflict.ts'
import { refuseGuestStorageMismatch } from './refusals/refuse-storage-mismatch.ts'
import { refuseUnacceptedOutageRisks } from './refusals/refuse-risks.ts'
import {
  refuseNeedlessOverrides,
  refuseOverrideOnUnselectedHost,
  refuseOverwritingUnmanagedFiles,
} from './refusals/refuse-unmanaged-files.ts'
import { refuseUnreviewedRollout } from './refusals/refuse-unreviewed.ts'
import { refuseLockoutAtNextBoot } from './refusals/refuse-boot-lockout.ts'
import { refuseLostRootParameter } from './refusals/refuse-lost-root.ts'
import { refuseSshKeyLockout } from './refusals/refuse-key-lockout.ts'
import { refuseHostsWithoutSystemd } from './refusals/refuse-without-systemd.ts'
import { refuseHostNameMismatch, refuseNodeAddressChange } from './refusals/refuse-wrong-identity.ts'
import { refuseMissingGuestBridges } from './refusals/refuse-missing-bridges.ts'
import { checkGuestPaths } from './refusals/refuse-missing-paths.ts'

export type HostOwnershipCheckRequest = Pick<
  DeployRequest,
  'target' | 'apply' | 'report' | 'isInHistory' | 'isShallowClone'
>

/** What the checks of each stage are given. */
interface PreflightContexts {
  readonly ownership: {
    readonly request: HostOwnershipCheckRequest
    readonly facts: LabFacts
    /** What to do about a clone that is behind the hosts. Defaults to the advice for `deploy`. */
    readonly pullAdvice?: string
    /** Null if the command only reads, or if `facts` leaves out hosts that may have open work. */
    readonly command: ChangingCommand | null
  }
  readonly membership: { readonly run: DeploymentRun; readonly facts: LabFacts }
  readonly options: { readonly run: DeploymentRun; readonly membershipPlan: ClusterMembershipPlan | null }
  readonly files: { readonly run: DeploymentRun; readonly comparison: TargetVsHostsComparison }
  readonly rollout: {
    readonly run: DeploymentRun
    readonly comparison: TargetVsHostsComparison
    readonly plannerInput: RolloutPlannerInput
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
      rebuildDeployedStateFromManifests(request.target.lab, facts.values())
    },
    noOpenWorkComesFirst({ request: { target, apply }, facts, command }) {
      if (command !== null) refuseOpenWork(listOpenWork(facts, target), { command, apply })
    },
    async cloneIsNotBehindHosts({ request, facts, pullAdvice }) {
      await refuseStaleGitCheckout(facts, request, pullAdvice)
    },
  },

  membership: {
    noMemberWasReinstalled({ run, facts }) {
      refuseReinstalledClusterNode(facts, run)
    },
    async leavingNodesHaveNoCephDaemons({ run, facts }) {
      const hosts = [...facts.values()]
      if (hosts.every(({ ceph }) => ceph === undefined)) return
      const deployed = rebuildDeployedStateFromManifests(run.target.lab, hosts)
      const leaving = listRemovedClusterMembers(deployed, run.target, run.renderers, facts)
      await refuseRemovingNodesWithCephDaemons(run.session, hosts, leaving, 'leave the cluster')
    },
  },

  options: {
    onlyIncludesJoiningAndLeavingNodes({ run, membershipPlan }) {
      refusePartialClusterJoinOrLeave(membershipPlan, run.only)
    },
    async joiningNodesHaveTheirHostNames({ run, membershipPlan }) {
      await refuseHostNameMismatch(run, membershipPlan)
    },
    onlyIncludesOverriddenHosts({ run }) {
      refuseOverrideOnUnselectedHost(run)
    },
  },

  files: {
    nodeInMaintenanceCanRejoin({ run, comparison }) {
      refuseClusterChangesInMaintenance(run, comparison)
    },
    async proxmoxKeepsHandMadeAccounts({ run, comparison }) {
      await refusePveAccountConflicts(run, comparison)
    },
    overriddenFilesAreEdited({ run, comparison }) {
      // The run is planned again after it has attached a disk, which may have been the only edit.
      if (
        run.progress.operations.listRecords().some(({ kind, status }) => kind === attachDiskKind && status === 'done')
      )
        return
      refuseNeedlessOverrides(comparison.assessment, run)
    },
    guestsKeepTheirVolumes({ run, comparison }) {
      refuseDiskProblems(run, comparison)
    },
    async noEditedFileIsOverwritten({ run, comparison }) {
      await refuseOverwritingUnmanagedFiles(run, comparison, 'edited')
    },
    async noUnmanagedFileIsOverwritten({ run, comparison }) {
      await refuseOverwritingUnmanagedFiles(run, comparison, 'foreign')
    },
  },

  rollout: {
    stoppedGuestsCanRejoin({ run, state }) {
      refuseLockstepWithoutStoppedGuests(run, state.rollout)
    },
    async noFailedStepIsRepeated({ run, state }) {
      await refuseRepeatedFailure(run, state)
    },
    hostsCanRunRollbackTimers({ state }) {
      refuseHostsWithoutSystemd(state.facts, state.rollout)
    },
    async loginShellsAllowUploads({ run, state }) {
      const hosts = new Set(state.rollout.waves.flat().flatMap(({ affects }) => affects))
      await mapConcurrently([...hosts], async (host) => await run.session.checkLoginShell?.(host))
    },
    rolloutWasReviewed({ run, state, plannerInput, comparison }) {
      refuseUnreviewedRollout(run, state.rollout, plannerInput, comparison)
    },
    async adoptedUnitsAreEnabled({ run, state, comparison }) {
      await refuseDisabledAdoptedUnits(run.session, comparison.target, state.rollout, comparison.adopted)
    },
    async deployerKeepsItsSshKey({ run, state, comparison }) {
      await refuseSshKeyLockout(run.session, comparison.target, state.rollout)
    },
    async hostsKeepSshAndNetworkAtBoot({ run, state }) {
      await refuseLockoutAtNextBoot(run, state)
    },
    async kernelsKeepTheirRootDevice({ run, state }) {
      await refuseLostRootParameter(run, state)
    },
    async risksAreRuledOutOrAccepted({ run, comparison }) {
      await refuseUnacceptedOutageRisks(run, comparison.deployed, comparison.target)
    },
    guestsKeepTheirStorage({ run, state }) {
      refuseGuestStorageMismatch(state)
      reportDeploymentWarningsOnce(run, refuseGuestHardwareConflict(state))
    },
    async guestsHaveTheirBridges({ run, state }) {
      await refuseMissingGuestBridges(run.session, state)
    },
    async containersHaveTheirPaths({ run, state }) {
      await checkGuestPaths(run, state)
    },
    async movedGuestsKeepTheirGroups({ run, state }) {
      await refuseOutageOfMovedGuests(run, state)
    },
    async nodesKeepTheirNicsAndDisks({ run, state }) {
      await refuseUnsafePassthrough(run, state)
    },
    async nodesKeepTheirAddresses({ run, state }) {
      await refuseNodeAddressChange(run, state)
    },
    async proxmoxLosesNoData(context) {
      return { ...context, state: await refuseDestructivePveConfigChange(context.run, context.state) }
    },
    async cephCanSpareTheNodes({ run, state }) {
      await refuseStepsThatCephCannotSpare(run, state)
    },
    async firewallCutsNoConnection({ run, state }) {
      await refuseFirewallBlockingLabTraffic(run, state)
    },
  },

  access: {
    async newUsersAndPortsGetOpened({ run, state: { rollout, before, target, facts } }) {
      const deployedRoutes = Object.fromEntries(Object.values(before).map(({ host, way }) => [host, way]))
      // A guest that is down or was never created has no sshd to ask.
      const routes = Object.entries({ ...run.previousRoutes, ...deployedRoutes }).filter(
        ([host]) => facts.get(host)?.isUncreated !== true && !run.without.includes(host),
      )
      await refuseLoginsThatSshdWouldReject(run.session, rollout, Object.fromEntries(routes), target.hosts)
    },
    async newEndpointsHavePinnedKeys({ run, state }) {
      await refuseEndpointsWithoutPinnedKeys(run.session, state.rollout)
    },
    async newAddressesAnswer({ run, state: { rollout, before, target } }) {
      await refuseUnreachableNewSshEndpoints(run.session, rollout, before, target.hosts)
    },
  },
}

/** Runs the checks of one stage. Without `checks` to collect the refusals, throws the first FailureError. */
export async function refuseIfPreflightCheckFails<Stage extends keyof PreflightContexts>(
  stage: Stage,
  context: PreflightContexts[Stage],
  checks: Checks = uncollectedChecks,
): Promise<PreflightContexts[Stage]> {
  const all: readonly PreflightCheck<PreflightContexts[Stage]>[] = Object.values(preflightChecks[stage])
  let current = context
  for (const check of all) current = (await checks.attempt(() => check(current))) ?? current
  return current
}
