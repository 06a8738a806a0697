/**
 * Refuses firewall changes that would drop traffic only after the rollback timer is gone. Probes miss these, because
 * established connections keep working.
 */
import { refused, type ExitCode } from '../../failure.ts'
import type { Step } from '../../rollout/rollout.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { checkFirewallClosesPortsInUse, type FirewallPortClosureCheck } from '../traffic/check-closed-ports.ts'
import type { FirewallCheckFindings } from '../traffic/findings.ts'
import { checkFlowsPassPveFirewall } from '../traffic/proxmox-firewall/check-pve-firewall.ts'
import { reportDeploymentWarningsOnce } from '../../engine/report-warnings.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

const portChecks = new WeakMap<RolloutState, FirewallPortClosureCheck>()

/**
 * Runs before the first step. Reports warnings, and throws a FailureError (exit 4) if the run closes a port that a host
 * of the lab uses, or introduces a flow that Proxmox VE's firewall drops.
 */
export async function refuseFirewallBlockingLabTraffic(
  run: Pick<
    DeploymentRun,
    'progress' | 'target' | 'renderers' | 'acceptOutage' | 'deployerHosts' | 'report' | 'renderCommit' | 'session'
  >,
  state: RolloutState,
): Promise<void> {
  const ports = await checkFirewallClosesPortsInUse(run, state)
  portChecks.set(state, ports)
  refuseFindings(run, [ports.findings, await checkFlowsPassPveFirewall(run, state)], 4)
}

/**
 * Repeats the check for ports in use just before a step, because ports are closed last and earlier steps may have
 * started new clients. Throws a FailureError (exit 3), so that the earlier steps are rolled back. `state` must be the
 * object that was passed to refuseFirewallBlockingLabTraffic.
 */
export async function refuseStepClosingUsedPorts(
  run: Pick<DeploymentRun, 'progress' | 'report'>,
  state: RolloutState,
  { writes }: Pick<Step, 'writes'>,
): Promise<void> {
  const findings = await portChecks.get(state)?.repeat(writes)
  if (findings !== undefined) refuseFindings(run, [findings], 3)
}

function refuseFindings(
  run: Pick<DeploymentRun, 'progress' | 'report'>,
  all: readonly FirewallCheckFindings[],
  exit: ExitCode,
): void {
  for (const findings of all) recordNotices(run, findings)
  const blockers = all.flatMap((findings) => findings.blockers)
  if (blockers.length === 0) return
  const ids = unique(blockers.flatMap((blocker) => blocker.ids)).join(' ')
  throw refused('traffic-blocked', unique(blockers.flatMap(({ hosts }) => hosts)).join(', '), {
    what: blockers.map(({ what }) => what).join('; '),
    next: `${blockers.map(({ fix }) => fix).join('; ')}; then deploy again. To deploy anyway, add --accept-outage ${ids}`,
    exit,
  })
}

function recordNotices(run: Pick<DeploymentRun, 'progress' | 'report'>, findings: FirewallCheckFindings): void {
  const { progress } = run
  reportDeploymentWarningsOnce(run, findings.warnings)
  const existing = progress.notices?.snippets ?? []
  const snippets = [...new Map([...existing, ...findings.snippets].map((snippet) => [snippet.file, snippet])).values()]
  if (snippets.length > 0) progress.notices = { ...progress.notices, snippets }
}
