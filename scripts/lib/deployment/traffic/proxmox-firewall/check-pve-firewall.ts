/**
 * Checks the lab's flows against the Proxmox VE firewall. A packet must pass that firewall even if the lab's own
 * firewall accepts it.
 */
import type { Rendering } from '../../../bundle/rendering.ts'
import { textWithPlaceholders } from '../../../bundle/text.ts'
import type { Session } from '../../host/session.ts'
import type { DeployRequest } from '../../request.ts'
import { findFileManifest } from '../../state/bundle-lookup.ts'
import type { RolloutState } from '../../step/rollout-state.ts'
import { renderDeployedFlows } from '../deployed-flows.ts'
import { noTrafficFindings, type TrafficFindings } from '../findings.ts'
import { queryEachHost } from '../read-network.ts'
import { droppedFlowFindings } from './dropped-flow-findings.ts'
import { findDroppedFlows } from './dropped-flows.ts'
import { clusterFirewallPath, buildPveFilteredHosts } from './filtered-hosts.ts'
import { createNewTrafficPredicate } from './new-traffic.ts'
import { queryPveFirewall } from '../../host/client/traffic.ts'

/** Queries only the nodes on which the Proxmox VE firewall is enabled. */
export async function checkPveFirewall(
  request: DeployRequest & { readonly session: Session },
  state: RolloutState,
): Promise<TrafficFindings> {
  const { session, renderers, acceptOutage, target } = request
  const { traffic } = target
  const nodes = [...state.facts.values()]
    .filter(
      ({ host, hasPveFirewall }) =>
        hasPveFirewall === true || plannedFileText(target, host, clusterFirewallPath) !== null,
    )
    .map(({ host }) => host)
  if (traffic === undefined || traffic.flows.length === 0 || nodes.length === 0) return noTrafficFindings
  const { answers, unreadable } = await queryEachHost(nodes, async (node) => {
    const vmids = Object.values(traffic.guests).flatMap((guest) => (guest.node === node ? [guest.vmid] : []))
    const outputs = await queryPveFirewall(session, node, vmids)
    return buildPveFilteredHosts(node, outputs, traffic, (path) => plannedFileText(target, node, path))
  })
  const hosts = [...answers.values()].flat()
  const drops = findDroppedFlows(traffic, hosts)
  const changed = new Set(state.rollout.waves.flat().map(({ service }) => service))
  const candidates = drops.filter(({ flow, extent }) => extent === 'complete' && changed.has(flow.service))
  const introduced =
    candidates.length === 0
      ? []
      : candidates.filter(createNewTrafficPredicate(state, renderers, await renderDeployedFlows(request, state)))
  const filtering = hosts.filter(({ host, node }) => host === node).map(({ host }) => host)
  const found = droppedFlowFindings(drops, new Set(introduced), filtering, acceptOutage)
  const unchecked = Array.from(
    unreadable,
    ([node, reason]) =>
      `the Proxmox VE firewall on ${node} may drop the lab's flows, and could not be checked: ${reason}; see "pve-firewall compile" there`,
  )
  return { ...found, warnings: [...found.warnings, ...unchecked] }
}

/** Returns the contents of a firewall file if the lab deploys it, or else null. */
function plannedFileText({ hosts, contents }: Rendering, host: string, path: string): string | null {
  const bundle = hosts[host]
  const file = bundle === undefined ? null : findFileManifest(bundle, path)
  return file === null ? null : textWithPlaceholders(contents[file.content] ?? [])
}
