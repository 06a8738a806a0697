/**
 * Checks the lab's flows against the Proxmox VE firewall. A packet must pass that firewall even if the lab's own
 * firewall accepts it.
 */
import type { LabRendering } from '../../../bundle/rendering.ts'
import { formatTextWithPlaceholderNames } from '../../../bundle/text.ts'
import type { Session } from '../../../hosts/session.ts'
import type { DeployRequest } from '../../../engine/request.ts'
import { findBundleFileByPath } from '../../../hosts/state/bundle-lookup.ts'
import type { RolloutState } from '../../../engine/step/rollout-state.ts'
import { renderDeployedTrafficFlows } from '../deployed-flows.ts'
import { emptyFirewallCheckFindings, type FirewallCheckFindings } from '../findings.ts'
import { queryEachHost } from '../read-network.ts'
import { queryPveFirewall } from '../../../hosts/client/inspection.ts'
import { findingsForFirewallDroppedFlows } from './dropped-flow-findings.ts'
import { findFlowsDroppedByPveFirewall } from './dropped-flows.ts'
import { clusterFirewallPath, listHostsBehindPveFirewall } from './filtered-hosts.ts'
import { createIsNewlyAddedFlowPredicate } from './new-traffic.ts'

/** Queries only the nodes on which the Proxmox VE firewall is enabled. */
export async function checkFlowsPassPveFirewall(
  request: Pick<DeployRequest, 'target' | 'renderers' | 'renderCommit' | 'acceptOutage'> & {
    readonly session: Session
  },
  state: RolloutState,
): Promise<FirewallCheckFindings> {
  const { session, renderers, acceptOutage, target } = request
  const { traffic } = target
  const nodes = [...state.facts.values()]
    .filter(
      ({ host, hasPveFirewall }) =>
        hasPveFirewall === true || plannedFileText(target, host, clusterFirewallPath) !== null,
    )
    .map(({ host }) => host)
  if (traffic === undefined || traffic.flows.length === 0 || nodes.length === 0) return emptyFirewallCheckFindings
  const { answers, unreadable } = await queryEachHost(nodes, async (node) => {
    const vmids = Object.values(traffic.guests).flatMap((guest) => (guest.node === node ? [guest.vmid] : []))
    const outputs = await queryPveFirewall(session, node, vmids)
    return listHostsBehindPveFirewall(node, outputs, traffic, (path) => plannedFileText(target, node, path))
  })
  const hosts = [...answers.values()].flat()
  const drops = findFlowsDroppedByPveFirewall(traffic, hosts)
  const changed = new Set(state.rollout.waves.flat().map(({ service }) => service))
  const candidates = drops.filter(({ flow, extent }) => extent === 'complete' && changed.has(flow.service))
  const introduced =
    candidates.length === 0
      ? []
      : candidates.filter(
          createIsNewlyAddedFlowPredicate(state, renderers, await renderDeployedTrafficFlows(request, state)),
        )
  const filtering = hosts.filter(({ host, node }) => host === node).map(({ host }) => host)
  const found = findingsForFirewallDroppedFlows(drops, new Set(introduced), filtering, acceptOutage)
  const unchecked = Array.from(
    unreadable,
    ([node, reason]) =>
      `the Proxmox VE firewall on ${node} may drop the lab's flows, and could not be checked: ${reason}; see "pve-firewall compile" there`,
  )
  return { ...found, warnings: [...found.warnings, ...unchecked] }
}

/** Returns the contents of a firewall file if the lab deploys it, or else null. */
function plannedFileText({ hosts, contents }: LabRendering, host: string, path: string): string | null {
  const bundle = hosts[host]
  const file = bundle === undefined ? null : findBundleFileByPath(bundle, path)
  return file === null ? null : formatTextWithPlaceholderNames(contents[file.content] ?? [])
}
