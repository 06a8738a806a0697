/**
 * Every check that can refuse a run before its first step, in the order in which they run. They are grouped by what has to be known by then. `upkeep`,
 * `restore-test`, `replace` and `release` run the ownership checks too.
 */
import { refuseHalf, type Formation } from '../cluster/formation.ts'
import { refuseNewcomer } from '../cluster/newcomer.ts'
import type { DeployRequest } from '../request.ts'
import { refuseDisabled } from '../state/disabled.ts'
import type { Facts } from '../state/facts.ts'
import { heldRendering } from '../state/held.ts'
import type { Course } from '../step/course.ts'
import { refuseUnopened } from '../step/unopened.ts'
import { refuseShut, refuseUnpinned } from '../step/ways-in.ts'
import type { HostComparison } from './compare-with-hosts.ts'
import type { PlannerInput } from './plan-or-refuse.ts'
import { refuseBlockedTraffic } from './refusals/refuse-blocked-traffic.ts'
import { refuseDamage } from './refusals/refuse-damage.ts'
import { refuseNewer } from './refusals/refuse-newer.ts'
import { refuseOtherStorage } from './refusals/refuse-other-storage.ts'
import { refuseRisks } from './refusals/refuse-risks.ts'
import { refuseOutside, refuseUnmanaged } from './refusals/refuse-unmanaged-files.ts'
import { refuseUnreviewed } from './refusals/refuse-unreviewed.ts'
import { refuseWithoutKey } from './refusals/refuse-without-key.ts'
import { refuseWithoutSystemd } from './refusals/refuse-without-systemd.ts'
import { refuseOtherHostName, refuseOtherNodeAddress } from './refusals/refuse-wrong-identity.ts'
import type { Run } from './run.ts'

export type OwnershipRequest = Pick<DeployRequest, 'target' | 'apply' | 'report' | 'isInHistory'>

/** What the checks of each stage are given. */
interface PreflightContexts {
  readonly ownership: {
    readonly request: OwnershipRequest
    readonly facts: ReadonlyMap<string, Facts>
    /** What to do about a clone that is behind the hosts. Defaults to the advice for `deploy`. */
    readonly pullAdvice?: string
  }
  readonly membership: { readonly run: Run; readonly facts: ReadonlyMap<string, Facts> }
  readonly options: { readonly run: Run; readonly formation: Formation | null }
  readonly files: { readonly run: Run; readonly comparison: HostComparison }
  readonly rollout: {
    readonly run: Run
    readonly comparison: HostComparison
    readonly plannerInput: PlannerInput
    readonly state: Course
  }
  readonly access: { readonly run: Run; readonly state: Course }
}

/** Throws a FailureError to refuse. A check that learns something the rollout needs returns an updated context. */
type PreflightCheck<Context> = (context: Context) => Promise<Context | void> | void

type PreflightChecks = {
  readonly [Stage in keyof PreflightContexts]: Readonly<Record<string, PreflightCheck<PreflightContexts[Stage]>>>
}

const preflightChecks: PreflightChecks = {
  ownership: {
    hostsBelongToThisLab({ request, facts }) {
      heldRendering(request.target.lab, facts.values())
    },
    async cloneIsNotBehindHosts({ request, facts, pullAdvice }) {
      await refuseNewer(facts, request, pullAdvice)
    },
  },

  membership: {
    noMemberWasReinstalled({ run, facts }) {
      refuseNewcomer(facts, run)
    },
  },

  options: {
    onlyIncludesJoiningAndLeavingNodes({ run, formation }) {
      refuseHalf(formation, run.only)
    },
    async joiningNodesHaveTheirHostNames({ run, formation }) {
      await refuseOtherHostName(run, formation)
    },
    onlyIncludesOverriddenHosts({ run }) {
      refuseOutside(run)
    },
  },

  files: {
    async noEditedOrUnmanagedFileIsOverwritten({ run, comparison: { facts, target, assessment, formation } }) {
      await refuseUnmanaged(run, { facts, target, found: assessment, isForming: formation !== null })
    },
  },

  rollout: {
    hostsCanRunRollbackTimers({ state }) {
      refuseWithoutSystemd(state.facts, state.rollout)
    },
    rolloutWasReviewed({ run, state, plannerInput, comparison }) {
      refuseUnreviewed(run, state.rollout, { ...plannerInput, changes: comparison.allChanges })
    },
    async adoptedUnitsAreEnabled({ run, state, comparison }) {
      await refuseDisabled(run.session, comparison.target, state.rollout, comparison.adopted)
    },
    async deployerKeepsItsSshKey({ run, state, comparison }) {
      await refuseWithoutKey(run.session, comparison.target, state.rollout)
    },
    async risksAreRuledOutOrAccepted({ run, comparison }) {
      await refuseRisks(run, comparison.deployed, comparison.target)
    },
    guestsKeepTheirStorage({ state }) {
      refuseOtherStorage(state)
    },
    async nodesKeepTheirAddresses({ run, state }) {
      await refuseOtherNodeAddress(run, state)
    },
    async proxmoxLosesNoData(context) {
      return { ...context, state: await refuseDamage(context.run, context.state) }
    },
    async firewallCutsNoConnection({ run, state }) {
      await refuseBlockedTraffic(run, state)
    },
  },

  access: {
    async newUsersAndPortsGetOpened({ run, state: { rollout, before, target } }) {
      const deployedRoutes = Object.fromEntries(Object.values(before).map(({ host, way }) => [host, way]))
      await refuseUnopened(run.session, rollout, { ...run.formerWays, ...deployedRoutes }, target.hosts)
    },
    async newEndpointsHavePinnedKeys({ run, state }) {
      await refuseUnpinned(run.session, state.rollout)
    },
    async newAddressesAnswer({ run, state: { rollout, before, target } }) {
      await refuseShut(run.session, rollout, before, target.hosts)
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
