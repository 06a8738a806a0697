/** Decides which link changes a running corosync can apply. */
import { inflect } from '../shared/words.ts'
import { fullRestartInstructions, disarmHaInstruction, type CorosyncRefusal, type CorosyncChange } from './refusal.ts'
import type { CorosyncSettings } from './settings.ts'

/**
 * Returns null if a reload can apply the link changes while one link stays up. Tested with corosync 3.1.7:
 * - Links can be added and removed while the others carry the traffic. The ring stays the same.
 * - The addresses of an existing link cannot change. `corosync-cfgtool -R` fails ("To reconfigure an interface it must
 * be deleted and recreated. A working interface needs to be available to corosync at all times") and reloads no other
 * key.
 * - A link therefore gets new addresses under a new link number, in one reload and one config version.
 * - Link 0 cannot be renumbered; see `planLinkZeroMove`.
 */
export function refuseUnsafeLinkChange(change: CorosyncChange): CorosyncRefusal | null {
  const { old, next } = change
  const removed = old.cluster.numbers.filter((number) => !next.cluster.numbers.includes(number))
  const added = next.cluster.numbers.filter((number) => !old.cluster.numbers.includes(number))
  const moved = old.cluster.numbers.filter((number) => findAddressChanges(number, old, next).length > 0)
  if (moved.length + removed.length + added.length === 0) return null
  const changes = { ...change, moved, removed, added }
  return (
    refuseReorder(changes) ??
    refuseWithoutStableLink(changes) ??
    refuseMultipleChanges(changes) ??
    refuseAddressChange(changes) ??
    refuseEarlyAddressRemoval(changes)
  )
}

/** Link numbers, grouped by kind of change. */
interface LinkChanges extends CorosyncChange {
  readonly moved: readonly number[]
  readonly removed: readonly number[]
  readonly added: readonly number[]
}

/** Refuses the same links in a different order, because that renumbers them unintentionally. */
function refuseReorder({ old, next, moved }: LinkChanges): CorosyncRefusal | null {
  const swapped = moved.filter((number) => linkNetwork(number, old) !== linkNetwork(number, next))
  if (swapped.length < 2 || !next.links.every((network) => old.links.includes(network))) return null
  const links = next.links.map((network, index) => {
    const priority = next.cluster.priorities[index] ?? null
    const number = old.cluster.numbers[old.links.indexOf(network)]
    return `{ network: ${network}, number: ${number}${priority === null ? '' : `, priority: ${priority}`} }`
  })
  return {
    why: `${swapped.map((number) => describeLink(number, old)).join(' and ')} would swap numbers, and corosync cannot renumber links while it is running`,
    manual: `Give each link its current number, so that the order of the list does not matter: links: [${links.join(', ')}].`,
  }
}

function refuseWithoutStableLink({ old, next, moved, removed }: LinkChanges): CorosyncRefusal | null {
  const numbers = [...moved, ...removed].toSorted((a, b) => a - b)
  if (numbers.length < old.cluster.numbers.length) return null
  const description = numbers.map((number) => describeLink(number, old)).join(' and ')
  const why = `${description} ${inflect(numbers, 'is the only link', 'are the only links')}, so the nodes would lose contact while ${inflect(numbers, 'it changes', 'they change')}`
  // Changing one link at a time would temporarily put two links in the same network.
  const needsTemporaryLink = numbers.length === 1 || old.links.indexOf(linkNetwork(0, next)) > 0
  return { why, manual: needsTemporaryLink ? temporaryLinkInstructions(old, next) : oneLinkAtATimeAdvice(numbers) }
}

/**
 * Returns instructions for moving link 0 if no other link stays unchanged. They cover the whole procedure, so that the
 * user does not discover each step through another refused deployment.
 */
function temporaryLinkInstructions(old: CorosyncSettings, next: CorosyncSettings): string {
  const from = linkNetwork(0, old)
  const to = linkNetwork(0, next)
  const remainingSteps = 'quorate applies what it can and prints the commands that you have to run'
  if (from === to) {
    return `First add a second link in services/corosync.yaml, on a network in which every node has an address: links: [${from}, NETWORK]. Run quorate deploy --apply. Then deploy this change, keeping the second link and listing each node’s old address after its new one: ${from}: [NEW, OLD]. ${remainingSteps}. After running them, you can remove the old addresses and the second link.`
  }
  const thirdLink = `{ network: THIRD, number: ${findFreeLinkNumber(old) ?? 7} }`
  return `Use a temporary link on a third network in which every node has an address. This takes three commits, each followed by quorate deploy --apply: first links: [${from}, ${thirdLink}], then links: [${to}, ${thirdLink}] (${remainingSteps}), and finally this change. Without a third network, you have to stop the cluster briefly. ${fullRestartInstructions(old.platform === 'proxmox')}`
}

function refuseMultipleChanges({ moved, removed, added }: LinkChanges): CorosyncRefusal | null {
  const changed = [...moved, ...removed]
  if (changed.length <= 1 && added.length <= 1) return null
  const numbers = (changed.length > 1 ? changed : added).toSorted((a, b) => a - b)
  const verb = changed.length > 1 ? 'change' : 'are added'
  const why = `links ${numbers.join(' and ')} ${verb} at the same time in services/corosync.yaml`
  return { why, manual: oneLinkAtATimeAdvice(numbers) }
}

function oneLinkAtATimeAdvice([first, ...others]: readonly number[]): string {
  return `Change one link per deployment: change link ${first} and run quorate deploy --apply, then do the same for link ${others.join(', then for link ')}.`
}

function refuseAddressChange(changes: LinkChanges): CorosyncRefusal | null {
  const { old, next, moved, removed, added } = changes
  const [number] = moved
  if (number === undefined) return null
  const network = linkNetwork(number, next)
  const nodes = findAddressChanges(number, old, next)
  const addresses = nodes.map(({ name, from, to }) => `${name}: ${from} → ${to}`).join(', ')
  const why = `the address of link ${number} changes on ${addresses} (nodes/${nodes[0]!.name}.yaml, addresses.${network}); corosync cannot change the address of an existing link while it is running`
  if (number === 0) return planLinkZeroMove(why, changes)
  const more = removed.length + added.length > 0 ? ' Do not change the other links at the same time.' : ''
  const manual = `In the same change, give the link a new number in services/corosync.yaml: links: [ …, { network: ${network}, number: ${findFreeLinkNumber(old) ?? 'an unused number'} } ]. Until that is deployed, list each node's old address after its new one: ${network}: [NEW, OLD]. Then run quorate deploy --apply.${more}`
  return { why, manual }
}

/**
 * Link 0 cannot be renumbered, because corosync counts its nodes by that link. A running corosync also ignores new
 * addresses for a link (3.1.7: "Internal value was NOT changed"). So after everything else is deployed, the
 * administrator restarts corosync node by node, while another link carries the cluster traffic. Until then, every node
 * needs both its old and its new address. `why` describes the address change.
 */
function planLinkZeroMove(why: string, { old, next, after }: CorosyncChange): CorosyncRefusal {
  const moved = findAddressChanges(0, old, next)
  const network = linkNetwork(0, old)
  // The new settings list no addresses for a network that corosync stops using. The node may therefore still have its
  // old address in that network.
  const affectedNodes = moved.filter(({ name, from }) => after[name]?.standing[network]?.includes(from) === false)
  const [first] = affectedNodes
  if (first !== undefined) {
    const names = affectedNodes.map(({ name }) => name).join(', ')
    const bothAddresses = `${network}: [${first.to}, ${first.from}] in nodes/${first.name}.yaml`
    const manual = `List the old address of ${names} after the new one (${bothAddresses}), and keep the old subnet in networks.yaml, until corosync no longer uses that address. Then run quorate deploy --apply.`
    return { why, manual }
  }
  const isProxmox = old.platform === 'proxmox'
  const where = isProxmox ? 'on one node, in /etc/pve' : 'on every node, in /etc/corosync'
  const restart = `on one node at a time: run systemctl restart corosync, and wait until corosync-quorumtool -s lists all ${old.cluster.nodes.length} nodes again`
  const disarmHa = isProxmox ? `${disarmHaInstruction} ` : ''
  const armHa = isProxmox ? ' Re-arm HA (ha-manager crm-command arm-ha).' : ''
  const addresses = Object.fromEntries(moved.map(({ from, to }) => [from, to]))
  const manual = `${disarmHa}With all nodes up, run this ${where}: ${rewriteAddressesCommand(addresses)}; then ${restart}.${armHa} Then run quorate deploy --apply, which detects the new addresses and continues.`
  return { why, manual, restOfRollout: 'goes-on' }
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

/**
 * Refuses to remove a node's address before corosync has dropped the link that uses it. Otherwise the link would be
 * down while other steps depend on it.
 */
function refuseEarlyAddressRemoval({ old, after, removed }: LinkChanges): CorosyncRefusal | null {
  for (const number of removed) {
    const network = linkNetwork(number, old)
    const affectedNodes = old.cluster.nodes
      .map(({ name }) => ({ name, address: addressOnLink(number, old, name) }))
      .filter(({ name, address }) => address !== null && after[name]?.standing[network]?.includes(address) === false)
    const [first] = affectedNodes
    if (first === undefined) continue
    const names = affectedNodes.map(({ name, address }) => `${name} (${address})`).join(', ')
    return {
      why: `the same change removes both link ${number} and the address in "${network}" that it uses on ${names} (nodes/${first.name}.yaml, addresses.${network})`,
      manual: `For this change, list the old address after the new one: ${network}: [NEW, ${first.address}]. Run quorate deploy --apply, and remove the old address afterwards.`,
    }
  }
  return null
}

function describeLink(number: number, settings: CorosyncSettings): string {
  return `link ${number} ("${linkNetwork(number, settings)}")`
}

/** The old and new address of one node on a link. */
export interface LinkAddressChange {
  readonly name: string
  readonly from: string
  readonly to: string
}

/** Returns the nodes that stay in the cluster and get a different address on this link. */
function findAddressChanges(link: number, old: CorosyncSettings, next: CorosyncSettings): LinkAddressChange[] {
  const changes: LinkAddressChange[] = []
  for (const { name } of next.cluster.nodes) {
    const from = addressOnLink(link, old, name)
    const to = addressOnLink(link, next, name)
    if (from !== null && to !== null && from !== to) changes.push({ name, from, to })
  }
  return changes
}

function addressOnLink(number: number, { cluster }: CorosyncSettings, name: string): string | null {
  return cluster.nodes.find((node) => node.name === name)?.addresses[cluster.numbers.indexOf(number)] ?? null
}

function linkNetwork(number: number, { cluster, links }: CorosyncSettings): string {
  return links[cluster.numbers.indexOf(number)] ?? ''
}

/** Returns the lowest unused link number above 0, or null. corosync supports links 0–7. */
function findFreeLinkNumber({ cluster }: CorosyncSettings): number | null {
  return [1, 2, 3, 4, 5, 6, 7].find((number) => !cluster.numbers.includes(number)) ?? null
}
