/**
 * Moves link 0 to new addresses. It cannot be renumbered, because corosync counts its nodes by link 0, and a running
 * corosync keeps a link's addresses (3.1.7: "Internal value was NOT changed"). The addresses are read at startup, so
 * another link carries the cluster until every node has restarted.
 */
import type { PerHost } from '../renderer.ts'
import { fullRestartProcedure, disarmHaInstruction } from './manual-procedures.ts'
import { freeLinkNumber, linkAddressChanges, linkNetwork } from './links.ts'
import type { CorosyncChangeRefusal } from './refusal.ts'
import type { CorosyncSettings } from './settings.ts'

/**
 * Instructions for the case that no other link stays unchanged. They describe the whole procedure, so that the user
 * does not learn it one refusal at a time.
 */
export function temporaryLinkProcedure(old: CorosyncSettings, next: CorosyncSettings): string {
  const [from, to] = [linkNetwork(0, old), linkNetwork(0, next)]
  const remainingSteps = 'quorate applies what it can and prints the commands that you have to run'
  if (from === to) {
    return `First add a second link in services/corosync.yaml, on a network in which every node has an address: links: [${from}, NETWORK]. Run quorate deploy. Then deploy this change, keeping the second link and listing each node’s old address after its new one: ${from}: [NEW, OLD]. ${remainingSteps}. After running them, you can remove the old addresses and the second link.`
  }
  const third = `{ network: THIRD, number: ${freeLinkNumber(old) ?? 7} }`
  return `Use a temporary link on a third network in which every node has an address. This takes three commits, each followed by quorate deploy: first links: [${from}, ${third}], then links: [${to}, ${third}] (${remainingSteps}), and finally this change. Without a third network, you have to stop the cluster briefly. ${fullRestartProcedure(old.platform === 'proxmox')}`
}

/**
 * Handles the case that another link stays unchanged. The administrator restarts corosync node by node after everything
 * else is deployed, and until then every node needs both addresses. `why` describes the address change.
 */
export function planLinkZeroMove(
  why: string,
  old: CorosyncSettings,
  after: PerHost<CorosyncSettings>,
): CorosyncChangeRefusal {
  const moved = Object.values(after)
    .slice(0, 1)
    .flatMap((next) => linkAddressChanges(0, old, next))
  const network = linkNetwork(0, old)
  // The settings have no addresses for a network that is no longer a link, so the node may still have its old address
  // there.
  const affectedNodes = moved.filter(({ name, from }) => after[name]?.standing[network]?.includes(from) === false)
  const [first] = affectedNodes
  if (first !== undefined) {
    const names = affectedNodes.map(({ name }) => name).join(', ')
    const both = `${network}: [${first.to}, ${first.from}] in nodes/${first.name}.yaml`
    const manual = `List the old address of ${names} after the new one (${both}), and keep the old subnet in networks.yaml, until corosync no longer uses that address. Then run quorate deploy.`
    return { why, manual }
  }
  const isProxmox = old.platform === 'proxmox'
  const where = isProxmox ? 'on one node, in /etc/pve' : 'on every node, in /etc/corosync'
  const restart = `on one node at a time: run systemctl restart corosync, and wait until corosync-quorumtool -s lists all ${old.cluster.nodes.length} nodes again`
  const [disarmHa, armHa] = isProxmox
    ? [`${disarmHaInstruction} `, ' Re-arm HA (ha-manager crm-command arm-ha).']
    : ['', '']
  const addresses = Object.fromEntries(moved.map(({ from, to }) => [from, to]))
  return {
    why,
    manual: `${disarmHa}With all nodes up, run this ${where}: ${rewriteAddressesCommand(addresses)}; then ${restart}.${armHa} Then run quorate deploy, which detects the new addresses and continues.`,
    byHand: 'goes-on',
  }
}

/**
 * Returns the command that replaces the link 0 addresses in corosync.conf. Each address is replaced only once, because
 * one node's new address may be another node's old one.
 */
function rewriteAddressesCommand(addresses: Readonly<Record<string, string>>): string {
  const to = Object.entries(addresses).map(([old, next]) => `to["${old}"] = "${next}"`)
  const version = '$1 == "config_version:" { sub($2, $2 + 1) }'
  const address = '$1 == "ring0_addr:" && ($2 in to) { sub($2, to[$2]) }'
  return `awk 'BEGIN { ${to.join('; ')} } ${version} ${address} 1' corosync.conf > corosync.conf.new && mv corosync.conf.new corosync.conf`
}
