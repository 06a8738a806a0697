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
import { refuseDisabledAdoptedUnits } from '../hosts/state/adopted.ts'
import { rebuildDeployedState } from '../hosts/state/deployed-rendering.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import type { RolloutState } from '../engine/step/rollout-state.ts'
import {
  refuseLoginsThatSshdWouldReject,
  refuseUnreachableNewSshEndpoints,
  refuseEndpointsWithoutPinnedKeys,
} from '../engine/step/access/deployer-logins.ts'
import { refuseStepsThatCephCannotSpare } from '../engine/ceph-gate.ts'
import type { RolloutPlannerInput } from '../engine/plan-or-refuse.ts'
import { isLeftOut } from '../engine/left-out.ts'
import { reportWarningsOnce, type DeploymentRun } from '../engine/run.ts'
import { refuseLockstepWithoutStoppedGuests } from '../engine/stopped-guests.ts'
import { listOpenWork } from '../hosts/open-work/list.ts'
import { refuseOpenWork, type ChangingCommand } from '../hosts/open-work/rules.ts'
import { refused } from '../failure.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import { unique, filterValues } from '../../../renderers/shared/collections.ts'
import type { HostComparison } from './compare-with-hosts.ts'
import { refuseClusterChangesInMaintenance } from './holds.ts'
import { refusePveAccountConflicts } from './refusals/account-conflicts.ts'
import { refuseFirewallBlockingLabTraffic } from './refusals/blocked-traffic.ts'
import { refuseOutageOfMovedGuests, refuseUnacceptedOutageRisks } from './refusals/outages.ts'
import { refuseUnsafePassthrough, refuseMissingGuestBridges, checkGuestPaths } from './refusals/node-resources.ts'
import { refuseRepeatedFailure } from './refusals/repeated-failure.ts'
import { refuseStaleGitCheckout, type OwnershipRequest } from './refusals/outdated-checkout.ts'
import {
  refuseDiskProblems,
  refuseGuestHardwareConflict,
  refuseGuestStorageMismatch,
  warnAboutUnappliedSettings,
} from './refusals/guest-hardware.ts'
import {
  refuseFoldersAtManagedPaths,
  refuseLinksAtManagedPaths,
  refuseNeedlessOverrides,
  refuseOverrideOnUnselectedHost,
  refuseOverwritingUnmanagedFiles,
} from './refusals/unmanaged-files.ts'
import { refuseUnreviewedRollout } from './refusals/unreviewed.ts'
import { refuseLockoutAtNextBoot, refuseSshKeyLockout } from './refusals/lockout.ts'
import { refuseLostRootParameter } from './refusals/lost-root.ts'
import { checkFolderCreation, refuseLostFolders } from './refusals/folders.ts'
import { checkNodeNics } from './refusals/missing-nics.ts'
import { checkStandaloneHostNames, refuseHostNameMismatch, refuseNodeAddressChange } from './refusals/node-identity.ts'
import { refuseClusterDamage } from './refusals/cluster-damage.ts'
import { collectWrittenHosts } from './step-writes.ts'
import { warnAboutHiddenFiles } from './hidden-files.ts'
import { refuseChangesToReplacedGuests } from './replaced-guests.ts'

/** What the checks of each stage are given. */
interface PreflightContexts {
  readonly ownership: {
    readonly request: OwnershipRequest
    readonly facts: LabFacts
    /** What to do about a clone that is behind the hosts. Defaults to the advice for `deploy`. */
    readonly pullAdvice?: string
    /** Null if the command only reads, or if `facts` leaves out hosts that may have open work. */
    readonly command: ChangingCommand | null
  }
  readonly membership: { readonly run: DeploymentRun; readonly facts: LabFacts }
  readonly options: { readonly run: DeploymentRun; readonly membershipPlan: ClusterMembershipPlan | null }
  readonly files: { readonly run: DeploymentRun; readonly comparison: HostComparison }
  readonly rollout: {
    readonly run: DeploymentRun
    readonly comparison: HostComparison
    readonly plannerInput: RolloutPlannerInput
    readonly state: RolloutState
  }
  readonly access: { readonly run: DeploymentRun; readonly state: RolloutState }
}

/** Throws a FailureError to refuse. A check that learns something the rollout needs returns an updated context. */
type PreflightCheck<Context> = (context: Context) => Promise<Context | void> | void

const preflightChecks: { [Stage in keyof PreflightContexts]: readonly PreflightCheck<PreflightContexts[Stage]>[] } = {
  ownership: [
    // Refuses hosts that belong to another lab.
    ({ request, facts }) => void rebuildDeployedState(request.target.lab, facts.values()),
    ({ request: { target, apply }, facts, command }) => {
      if (command !== null) refuseOpenWork(listOpenWork(facts, target), { command, apply })
    },
    ({ request, facts, pullAdvice }) => refuseStaleGitCheckout(facts, request, pullAdvice),
  ],
  membership: [
    ({ run, facts }) => refuseReinstalledClusterNode(facts, run),
    ({ run, facts }) => refuseLeavingCephNodes(run, facts),
    ({ run, facts }) => refuseChangesToReplacedGuests(run, facts),
  ],
  options: [
    ({ run, membershipPlan }) => refusePartialClusterJoinOrLeave(membershipPlan, run.only),
    ({ run, membershipPlan }) => refuseHostNameMismatch(run, membershipPlan),
    ({ run }) => refuseOverrideOnUnselectedHost(run),
  ],
  files: [
    ({ run, comparison }) => checkStandaloneHostNames(run, comparison),
    ({ run, comparison }) => refuseClusterChangesInMaintenance(run, comparison),
    ({ run, comparison }) => refusePveAccountConflicts(run, comparison),
    ({ run, comparison }) => refuseLinksAtManagedPaths(run, comparison),
    ({ run, comparison }) => refuseFoldersAtManagedPaths(run, comparison),
    ({ run, comparison }) => refuseNeedlessOverrides(run, comparison),
    ({ run, comparison }) => refuseDiskProblems(run, comparison),
    ({ run, comparison }) => warnAboutUnappliedSettings(run, comparison),
    ({ run, comparison }) => refuseLostFolders(run, comparison.facts),
    ({ run, comparison }) => refuseOverwritingUnmanagedFiles(run, comparison, 'edited'),
    ({ run, comparison }) => refuseOverwritingUnmanagedFiles(run, comparison, 'foreign'),
  ],
  rollout: [
    ({ run, state }) => refuseLockstepWithoutStoppedGuests(run, state.rollout),
    ({ run, state }) => refuseRepeatedFailure(run, state),
    ({ state }) => refuseHostsWithoutSystemd(state),
    ({ run, state }) => checkLoginShellsAllowUploads(run, state),
    ({ run, state, plannerInput, comparison }) => refuseUnreviewedRollout(run, state.rollout, plannerInput, comparison),
    ({ run, state, comparison }) =>
      refuseDisabledAdoptedUnits(run.session, comparison.target, state.rollout, comparison.adopted),
    ({ run, state, comparison }) => refuseSshKeyLockout(run.session, comparison.target, state.rollout),
    ({ run, state }) => refuseLockoutAtNextBoot(run, state),
    ({ run, state }) => refuseLostRootParameter(run, state),
    ({ run, comparison }) => refuseUnacceptedOutageRisks(run, comparison),
    ({ run, state }) => {
      refuseGuestStorageMismatch(state)
      reportWarningsOnce(run, refuseGuestHardwareConflict(state))
    },
    ({ run, state }) => checkNodeNics(run, state),
    ({ run, state }) => refuseMissingGuestBridges(run, state),
    ({ run, state }) => checkFolderCreation(run, state),
    ({ run, state }) => checkGuestPaths(run, state),
    ({ run, state }) => warnAboutHiddenFiles(run, state),
    ({ run, state }) => refuseOutageOfMovedGuests(run, state),
    ({ run, state }) => refuseUnsafePassthrough(run, state),
    ({ run, state }) => refuseNodeAddressChange(run, state),
    // Replaces `state` with one that has the join plan and the read-back checks, which the rollout needs.
    async (context) => ({ ...context, state: await refuseClusterDamage(context.run, context.state) }),
    ({ run, state }) => refuseStepsThatCephCannotSpare(run, state),
    ({ run, state }) => refuseFirewallBlockingLabTraffic(run, state),
  ],
  access: [
    ({ run, state }) => refuseRejectedLogins(run, state),
    ({ run, state }) => refuseEndpointsWithoutPinnedKeys(run.session, state.rollout),
    ({ run, state }) => refuseUnreachableNewSshEndpoints(run.session, state.rollout, state.before, state.target.hosts),
  ],
}

/** Runs the checks of one stage. Without `checks` to collect the refusals, throws the first FailureError. */
export async function refuseIfPreflightCheckFails<Stage extends keyof PreflightContexts>(
  stage: Stage,
  context: PreflightContexts[Stage],
  checks: Checks = uncollectedChecks,
): Promise<PreflightContexts[Stage]> {
  let current = context
  for (const check of preflightChecks[stage]) current = (await checks.attempt(() => check(current))) ?? current
  return current
}

async function refuseLeavingCephNodes(run: DeploymentRun, facts: LabFacts): Promise<void> {
  const hosts = [...facts.values()]
  if (hosts.every(({ ceph }) => ceph === undefined)) return
  const deployed = rebuildDeployedState(run.target.lab, hosts)
  const leaving = listRemovedClusterMembers(deployed, run.target, run.renderers, facts)
  await refuseRemovingNodesWithCephDaemons(run.session, hosts, leaving, 'leave the cluster')
}

/** Such a host could not roll back a step on its own, because the rollback timer is a systemd timer. */
function refuseHostsWithoutSystemd({ facts, rollout }: RolloutState): void {
  const written = collectWrittenHosts(rollout.waves.flat())
  const hosts = [...written].filter((host) => facts.get(host)?.withoutSystemd === true)
  if (hosts.length === 0) return
  const names = hosts.toSorted().join(', ')
  throw refused('host-unsupported', names, {
    what: `${names} ${inflect(hosts, 'does', 'do')} not run systemd, which the rollback timer requires`,
    next: `boot ${inflect(hosts, 'it', 'them')} with systemd as the init system (on Debian: apt-get install systemd-sysv, then reboot) and deploy again`,
  })
}

async function checkLoginShellsAllowUploads({ session }: DeploymentRun, { rollout }: RolloutState): Promise<void> {
  const hosts = unique(rollout.waves.flat().flatMap(({ affects }) => affects))
  await mapConcurrently(hosts, async (host) => await session.checkLoginShell?.(host))
}

async function refuseRejectedLogins(run: DeploymentRun, state: RolloutState): Promise<void> {
  const deployedRoutes = Object.fromEntries(Object.values(state.before).map(({ host, way }) => [host, way]))
  // A guest that is down or was never created has no sshd to ask.
  const hasSshd = (host: string) => state.facts.get(host)?.isUncreated !== true && !isLeftOut(run, host)
  const routes = filterValues({ ...run.previousRoutes, ...deployedRoutes }, (_, host) => hasSshd(host))
  await refuseLoginsThatSshdWouldReject(run.session, state.rollout, routes, state.target.hosts)
}
