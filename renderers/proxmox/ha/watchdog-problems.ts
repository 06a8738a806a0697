/** Warns if the failure of one NIC or cable would make HA reset a node, or start a guest twice. */
import { serviceDefinition, type Lab, warningFinding, type Finding, type LabPath } from '../../renderer.ts'
import { listPhysicalPorts } from '../../shared/network/physical-ports.ts'
import { proxmoxNodes } from '../nodes.ts'

type ClusterLinks = { readonly links: readonly (string | { readonly network: string })[] }

/** watchdog-mux stops feeding the watchdog after 60 s, and the kernel resets the node 10 s later (pve-ha-manager). */
export function findWatchdogRisk(lab: Lab, rule: string, at: LabPath): readonly Finding[] {
  const isTwoNode = serviceDefinition<{ readonly twoNode?: boolean }>(lab, 'corosync')?.twoNode === true
  if (!isTwoNode && hasIndependentLinks(lab)) return []
  const [message, help] = isTwoNode
    ? [
        'with "twoNode", both nodes keep quorum if they lose contact, so the watchdog resets neither, and HA starts its guests on both',
        'replace "twoNode" with a quorum device ("device") in services/corosync.yaml',
      ]
    : [
        'HA enables the watchdog, which resets a node with all its guests after a minute without quorum, and corosync has no second link to fall back on',
        'give corosync two independent links: set up a network on another NIC, for example with services/interfaces.yaml, and then add it to "links" in services/corosync.yaml. If there is none, accept this warning under "acceptWarnings" in lab.yaml',
      ]
  return [{ ...warningFinding(isTwoNode ? 'ha-with-two-node' : rule, at, message, help), subject: 'corosync' }]
}

function hasIndependentLinks(lab: Lab): boolean {
  const links = (serviceDefinition<ClusterLinks>(lab, 'corosync')?.links ?? []).map((link) =>
    typeof link === 'string' ? link : link.network,
  )
  return proxmoxNodes(lab).every((node) => {
    const paths = links.map((link) => listPhysicalPorts(lab, node, link).join(' '))
    return new Set(paths.filter((ports) => ports !== '')).size > 1
  })
}
