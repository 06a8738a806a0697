/**
 * Refuses firewall changes that would drop traffic only after the rollback timer is gone. Probes miss these, because
 * established connections keep working.
 */
import { refused, type ExitCode } from '../../failure.ts'
import type { Step } from '../../rollout/rollout.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { createCommandFilter } from '../../hosts/state/undeployed-commands.ts'
import { checkClosedPorts, type PortCheck } from '../traffic/check-closed-ports.ts'
import type { TrafficFindings } from '../traffic/traffic-check.ts'
import { checkFlowsPassPveFirewall } from '../traffic/proxmox-firewall/check-pve-firewall.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

const portChecks = new WeakMap<RolloutState, PortCheck>()

/**
 * Runs before the first step. Reports warnings, and throws a FailureError (exit 4) if the run closes a port that a host
 * of the lab uses, or introduces a flow that Proxmox VE's firewall drops.
 */
export async function refuseFirewallBlockingLabTraffic(run: DeploymentRun, state: RolloutState): Promise<void> {
  const ports = await checkClosedPorts(run, state, await createCommandFilter(run, state.facts))
  portChecks.set(state, ports)
  refuseFindings(run, [ports.findings, await checkFlowsPassPveFirewall(run, state)], 4)
}

/**
 * Repeats the check for ports in use just before a step, because ports are closed last and earlier steps may have
 * started new clients. Throws a FailureError (exit 3), so that the earlier steps are rolled back. `state` must be the
 * object that was passed to refuseFirewallBlockingLabTraffic.
 */
export async function refuseStepClosingUsedPorts(
  run: DeploymentRun,
  state: RolloutState,
  { writes }: Pick<Step, 'writes'>,
): Promise<void> {
  const findings = await portChecks.get(state)?.repeat(writes)
  if (findings !== undefined) refuseFindings(run, [findings], 3)
}

function refuseFindings(run: DeploymentRun, all: readonly TrafficFindings[], exit: ExitCode): void {
  const { progress } = run
  for (const { warnings, snippets } of all) {
    reportWarningsOnce(run, warnings)
    const byFile = new Map([...(progress.notices?.snippets ?? []), ...snippets].map((each) => [each.file, each]))
    if (byFile.size > 0) progress.notices = { ...progress.notices, snippets: [...byFile.values()] }
  }
  const blockers = all.flatMap((findings) => findings.blockers)
  if (blockers.length === 0) return
  const ids = unique(blockers.flatMap((blocker) => blocker.ids)).join(' ')
  throw refused('traffic-blocked', unique(blockers.flatMap(({ hosts }) => hosts)).join(', '), {
    what: blockers.map(({ what }) => what).join('; '),
    next: `${blockers.map(({ fix }) => fix).join('; ')}; then deploy again. To deploy anyway, add --accept-outage ${ids}`,
    exit,
  })
}
