/** Compares the lab's flows with Proxmox VE's own firewall. A packet has to pass that firewall whatever the lab's own accepts. */
import type { Rendering } from '../../../bundle/rendering.ts'
import { shownText } from '../../../bundle/text.ts'
import type { Session } from '../../host/session.ts'
import type { DeployRequest } from '../../request.ts'
import { fileIn } from '../../state/file-in.ts'
import type { Course } from '../../step/course.ts'
import { earlierFlows } from '../earlier-lab.ts'
import { noFindings, type Findings } from '../findings.ts'
import { askHosts } from '../read-network.ts'
import { droppedFlowFindings } from './dropped-flow-findings.ts'
import { droppedFlows } from './dropped-flows.ts'
import { clusterFile, filteredHosts } from './filtered-hosts.ts'
import { introductionTest } from './introduced.ts'
import { queryPveFirewall } from '../../host/client/traffic.ts'

/** Asks only the nodes on which that firewall is enabled. */
export async function checkPveFirewall(
  request: DeployRequest & { readonly session: Session },
  course: Course,
): Promise<Findings> {
  const { session, renderers, acceptOutage, target } = request
  const { traffic } = target
  const nodes = [...course.facts.values()]
    .filter(({ host, hasPveFirewall }) => hasPveFirewall === true || plannedText(target, host, clusterFile) !== null)
    .map(({ host }) => host)
  if (traffic === undefined || traffic.flows.length === 0 || nodes.length === 0) return noFindings
  const { answers, unreadable } = await askHosts(nodes, async (node) => {
    const vmids = Object.values(traffic.guests).flatMap((guest) => (guest.node === node ? [guest.vmid] : []))
    const outputs = await queryPveFirewall(session, node, vmids)
    return filteredHosts(node, outputs, traffic, (path) => plannedText(target, node, path))
  })
  const hosts = [...answers.values()].flat()
  const drops = droppedFlows(traffic, hosts)
  const changed = new Set(course.rollout.waves.flat().map(({ service }) => service))
  const candidates = drops.filter(({ flow, extent }) => extent === 'complete' && changed.has(flow.service))
  const introduced =
    candidates.length === 0
      ? []
      : candidates.filter(introductionTest(course, renderers, await earlierFlows(request, course)))
  const filtering = hosts.filter(({ host, node }) => host === node).map(({ host }) => host)
  const found = droppedFlowFindings(drops, new Set(introduced), filtering, acceptOutage)
  const unchecked = Array.from(
    unreadable,
    ([node, reason]) =>
      `the Proxmox VE firewall on ${node} may drop the lab's flows, and could not be checked: ${reason}; see "pve-firewall compile" there`,
  )
  return { ...found, warnings: [...found.warnings, ...unchecked] }
}

/** A lab may deploy the firewall's files itself. */
function plannedText({ hosts, contents }: Rendering, host: string, path: string): string | null {
  const bundle = hosts[host]
  const file = bundle === undefined ? null : fileIn(bundle, path)
  return file === null ? null : shownText(contents[file.content] ?? [])
}
