/** Decides which link changes a running corosync can apply. */
import type { PerHost } from '../renderer.ts'
import { inflect } from '../shared/words.ts'
import { temporaryKnetLinkInstructions, planCorosyncLink0Readdressing } from './link-zero.ts'
import {
  nodeAddressOnCorosyncLink,
  findFreeCorosyncLinkNumber,
  findCorosyncLinkAddressChanges,
  corosyncLinkNetworkName,
} from './links.ts'
import type { CorosyncChangeRefusal } from './refusal.ts'
import type { CorosyncSettings } from './settings.ts'

/**
 * Returns null if a reload can apply the link changes while one link stays up. Tested with corosync 3.1.7:
 * - Links can be added and removed while the others carry the traffic. The ring stays the same.
 * - The addresses of an existing link cannot change. `corosync-cfgtool -R` fails ("To reconfigure an interface it must
 * be deleted and recreated. A working interface needs to be available to corosync at all times") and reloads no other
 * key.
 * - A link therefore gets new addresses under a new link number, in one reload and one config version.
 * - Link 0 cannot be renumbered; see link-zero.ts.
 */
export function refuseUnsafeCorosyncLinkChange(
  old: CorosyncSettings,
  after: PerHost<CorosyncSettings>,
): CorosyncChangeRefusal | null {
  const next = Object.values(after)[0]
  if (next === undefined) return null
  const [oldNumbers, newNumbers] = [old.cluster.numbers, next.cluster.numbers]
  const changes = {
    moved: oldNumbers.filter(
      (number) => newNumbers.includes(number) && findCorosyncLinkAddressChanges(number, old, next).length > 0,
    ),
    removed: oldNumbers.filter((number) => !newNumbers.includes(number)),
    added: newNumbers.filter((number) => !oldNumbers.includes(number)),
  }
  const kept = oldNumbers.filter((number) => newNumbers.includes(number) && !changes.moved.includes(number))
  if (Object.values(changes).every((numbers) => numbers.length === 0)) return null
  return (
    refuseReorder(changes, old, next) ??
    refuseWithoutStableLink(changes, kept, old, next) ??
    refuseMultipleChanges(changes) ??
    refuseAddressChange(changes, old, after) ??
    refuseEarlyAddressRemoval(changes, old, after)
  )
}

/** Link numbers, grouped by kind of change. */
interface LinkChanges {
  readonly moved: readonly number[]
  readonly removed: readonly number[]
  readonly added: readonly number[]
}

/** Refuses the same links in a different order, because that renumbers them unintentionally. */
function refuseReorder(
  { moved }: LinkChanges,
  old: CorosyncSettings,
  next: CorosyncSettings,
): CorosyncChangeRefusal | null {
  const swapped = moved.filter(
    (number) => corosyncLinkNetworkName(number, old) !== corosyncLinkNetworkName(number, next),
  )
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

function refuseWithoutStableLink(
  { moved, removed }: LinkChanges,
  kept: readonly number[],
  old: CorosyncSettings,
  next: CorosyncSettings,
): CorosyncChangeRefusal | null {
  if (kept.length > 0) return null
  const numbers = [...moved, ...removed].toSorted((a, b) => a - b)
  const description = numbers.map((number) => describeLink(number, old)).join(' and ')
  return {
    why: `${description} ${inflect(numbers, 'is the only link', 'are the only links')}, so the nodes would lose contact while ${inflect(numbers, 'it changes', 'they change')}`,
    // Changing one link at a time would temporarily put two links in the same network.
    manual:
      numbers.length === 1 || old.links.indexOf(corosyncLinkNetworkName(0, next)) > 0
        ? temporaryKnetLinkInstructions(old, next)
        : oneLinkAtATimeAdvice(numbers),
  }
}

function refuseMultipleChanges({ moved, removed, added }: LinkChanges): CorosyncChangeRefusal | null {
  const [removedOrMoved, newLinks] = [[...moved, ...removed], added]
  if (removedOrMoved.length <= 1 && newLinks.length <= 1) return null
  const numbers = (removedOrMoved.length > 1 ? removedOrMoved : newLinks).toSorted((a, b) => a - b)
  const verb = removedOrMoved.length > 1 ? 'change' : 'are added'
  return {
    why: `links ${numbers.join(' and ')} ${verb} at the same time in services/corosync.yaml`,
    manual: oneLinkAtATimeAdvice(numbers),
  }
}

function oneLinkAtATimeAdvice([first, ...others]: readonly number[]): string {
  return `Change one link per deployment: change link ${first} and run quorate deploy --apply, then do the same for link ${others.join(', then for link ')}.`
}

function refuseAddressChange(
  { moved, removed, added }: LinkChanges,
  old: CorosyncSettings,
  after: PerHost<CorosyncSettings>,
): CorosyncChangeRefusal | null {
  const [number, next] = [moved[0], Object.values(after)[0]]
  if (number === undefined || next === undefined) return null
  const [first] = findCorosyncLinkAddressChanges(number, old, next)
  const file =
    first === undefined ? '' : ` (nodes/${first.name}.yaml, addresses.${corosyncLinkNetworkName(number, next)})`
  const why = `the address of link ${number} changes on ${findCorosyncLinkAddressChanges(number, old, next)
    .map(({ name, from, to }) => `${name}: ${from} → ${to}`)
    .join(', ')}${file}; corosync cannot change the address of an existing link while it is running`
  if (number === 0) return planCorosyncLink0Readdressing(why, old, after)
  const more = removed.length + added.length > 0 ? ' Do not change the other links at the same time.' : ''
  return {
    why,
    manual: `In the same change, give the link a new number in services/corosync.yaml: links: [ …, { network: ${corosyncLinkNetworkName(number, next)}, number: ${findFreeCorosyncLinkNumber(old) ?? 'an unused number'} } ]. Until that is deployed, list each node's old address after its new one: ${corosyncLinkNetworkName(number, next)}: [NEW, OLD]. Then run quorate deploy --apply.${more}`,
  }
}

/**
 * Refuses to remove a node's address before corosync has dropped the link that uses it. Otherwise the link would be
 * down while other steps depend on it.
 */
function refuseEarlyAddressRemoval(
  { removed }: LinkChanges,
  old: CorosyncSettings,
  after: PerHost<CorosyncSettings>,
): CorosyncChangeRefusal | null {
  for (const number of removed) {
    const network = corosyncLinkNetworkName(number, old)
    const affectedNodes = old.cluster.nodes.flatMap((node) => {
      const address = nodeAddressOnCorosyncLink(number, old.cluster, node.name)
      const host = after[node.name]
      if (host === undefined || address === null) return []
      const nodeAddresses = host.standing[network]
      return nodeAddresses === undefined || nodeAddresses.includes(address) ? [] : [{ name: node.name, address }]
    })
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
  return `link ${number} ("${corosyncLinkNetworkName(number, settings)}")`
}
