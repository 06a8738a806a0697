/** The risks of HA's watchdog: in the lab's definition, and in the cluster's recent history. */
import { serviceDefinition, warningFinding, type Lab, type PartRisk } from '../../renderer.ts'
import { listPhysicalPorts } from '../../shared/network/node-links.ts'
import { proxmoxNodes } from '../definition.ts'
import { defineProbe } from '../../shared/model/defaults.ts'
import { acceptableErrorFinding, type Reporter } from '../../shared/model/findings.ts'
import { listCorosyncNetworks } from '../../shared/network/corosync-links.ts'

/**
 * Warns if the failure of one NIC or cable would make HA reset a node, or start a guest twice. watchdog-mux stops
 * feeding the watchdog after 60 s, and the kernel resets the node 10 s later (pve-ha-manager).
 */
export function checkWatchdog(report: Reporter, lab: Lab, rule: string): void {
  const isTwoNode = serviceDefinition<{ readonly twoNode?: boolean }>(lab, 'corosync')?.twoNode === true
  if (!isTwoNode && hasIndependentLinks(lab)) return
  const message = isTwoNode
    ? 'with "twoNode", both nodes keep quorum if they lose contact, so the watchdog resets neither, and HA starts its guests on both'
    : 'HA enables the watchdog, which resets a node with all its guests after a minute without quorum, and corosync has no second link to fall back on'
  const help = isTwoNode
    ? 'replace "twoNode" with a quorum device ("device") in services/corosync.yaml'
    : 'give corosync two independent links: set up a network on another NIC, for example with services/interfaces.yaml, and then add it to "links" in services/corosync.yaml. If there is none, accept this warning under "acceptWarnings" in lab.yaml'
  const finding = isTwoNode
    ? acceptableErrorFinding('ha-with-two-node', report.location, message, help)
    : warningFinding(rule, report.location, message, help)
  report.add([{ ...finding, subject: 'corosync' }])
}

function hasIndependentLinks(lab: Lab): boolean {
  const networks = listCorosyncNetworks(lab)
  return proxmoxNodes(lab).every((node) => {
    const paths = networks.map((network) => listPhysicalPorts(lab, node, network).join(' '))
    return new Set(paths.filter((ports) => ports !== '')).size > 1
  })
}

/** corosync logs "A processor failed" when a node stops responding, but not after a clean shutdown (totemsrp.c). */
const stableDays = 14

const stableRingScript = [
  'log() { journalctl --quiet --no-pager --unit corosync.service "$@"; }',
  `[ -n "$(log --until -${stableDays}d | head -n 1)" ] || { echo "its log does not go back that far"; exit 1; }`,
  `! log --since -${stableDays}d | grep -F "A processor failed"`,
].join('; ')

/** Prevents HA from being enabled in a cluster whose nodes have recently lost contact. */
export const haWatchdogRisk: PartRisk = {
  id: 'watchdog',
  what: 'HA turns on the watchdog, which resets a node that has no quorum for a minute',
  unless: defineProbe({
    title: `corosync has lost no node for ${stableDays} days`,
    run: ['sh', '-c', stableRingScript],
  }),
  periodDays: stableDays,
}
