/** Decides which link changes a running corosync can apply. */
import type { PerHost } from '../renderer.ts'
import { temporaryLinkProcedure, planLinkZeroMove } from './link-zero.ts'
import { nodeLinkAddress, freeLinkNumber, linkAddressChanges, linkNetwork } from './links.ts'
import type { CorosyncChangeRefusal } from './refusal.ts'
import type { CorosyncSettings } from './settings.ts'

/**
 * Returns null if a reload can apply the link changes while one link stays up.
 * Tested with corosync 3.1.7: links can be added and removed while the others carry the traffic, and the ring stays the
 * same. The addresses of an existing link cannot change: -R fails ("To reconfigure an interface it must be deleted and
 * recreated. A working interface needs to be available to corosync at all times") and no other key is reloaded. A link
 * therefore moves by getting a new number, which takes one reload and one config version. Link 0 cannot be renumbered;
 * see link-zero.ts.
 */
export function checkLinkChange(old: CorosyncSettings, after: PerHost<CorosyncSettings>): CorosyncChangeRefusal | null {
  const next = Object.values(after)[0]
  if (next === undefined) return null
  const [oldNumbers, newNumbers] = [old.cluster.numbers, next.cluster.numbers]
  const changes = {
    moved: oldNumbers.filter(
      (number) => newNumbers.includes(number) && linkAddressChanges(number, old, next).length > 0,
    ),
    gone: oldNumbers.filter((number) => !newNumbers.includes(number)),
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
  readonly gone: readonly number[]
  readonly added: readonly number[]
}

/** Refuses the same links in a different order, because that renumbers them unintentionally. */
function refuseReorder(
  { moved }: LinkChanges,
  old: CorosyncSettings,
  next: CorosyncSettings,
): CorosyncChangeRefusal | null {
  const swapped = moved.filter((number) => linkNetwork(number, old) !== linkNetwork(number, next))
  if (swapped.length < 2 || !next.links.every((network) => old.links.includes(network))) return null
  const links = next.links.map((network, index) => {
    const priority = next.cluster.priorities[index] ?? null
    const number = old.cluster.numbers[old.links.indexOf(network)]
    return `{ network: ${network}, number: ${number}${priority === null ? '' : `, priority: ${priority}`} }`
  })
  return {
    why: `the links ${swapped.map((number) => describeLink(number, old)).join(' and ')} change places, and a running corosync keeps each where it is`,
    manual: `Keep the number of each link; the order of the list does not matter then: links: [${links.join(', ')}].`,
  }
}

function refuseWithoutStableLink(
  { moved, gone }: LinkChanges,
  kept: readonly number[],
  old: CorosyncSettings,
  next: CorosyncSettings,
): CorosyncChangeRefusal | null {
  if (kept.length > 0) return null
  const numbers = [...moved, ...gone].toSorted((a, b) => a - b)
  const description = numbers.map((number) => describeLink(number, old)).join(' and ')
  return {
    why: `${description} ${numbers.length === 1 ? 'is the only link, and it changes' : 'change, and no link stays as it is'}: nothing would carry the cluster meanwhile`,
    // Changing one link at a time would temporarily put two links in the same network.
    manual:
      numbers.length === 1 || old.links.indexOf(linkNetwork(0, next)) > 0
        ? temporaryLinkProcedure(old, next)
        : oneLinkAtATimeAdvice(numbers),
  }
}

function refuseMultipleChanges({ moved, gone, added }: LinkChanges): CorosyncChangeRefusal | null {
  const [removedOrMoved, newLinks] = [[...moved, ...gone], added]
  if (removedOrMoved.length <= 1 && newLinks.length <= 1) return null
  const many = (removedOrMoved.length > 1 ? removedOrMoved : newLinks).toSorted((a, b) => a - b)
  const verb = removedOrMoved.length > 1 ? 'change' : 'are added'
  return {
    why: `links ${many.join(' and ')} ${verb} in one version of services/corosync.yaml`,
    manual: oneLinkAtATimeAdvice(many),
  }
}

function oneLinkAtATimeAdvice([first, ...others]: readonly number[]): string {
  return `One link per version: change link ${first} first, run quorate deploy, then link ${others.join(', then link ')}.`
}

function refuseAddressChange(
  { moved, gone, added }: LinkChanges,
  old: CorosyncSettings,
  after: PerHost<CorosyncSettings>,
): CorosyncChangeRefusal | null {
  const [number, next] = [moved[0], Object.values(after)[0]]
  if (number === undefined || next === undefined) return null
  const [first] = linkAddressChanges(number, old, next)
  const file = first === undefined ? '' : ` (nodes/${first.name}.yaml, addresses.${linkNetwork(number, next)})`
  const why = `link ${number} gets another address on ${linkAddressChanges(number, old, next)
    .map(({ name, from, to }) => `${name}: ${from} → ${to}`)
    .join(', ')}${file}; corosync keeps the address of a link for as long as the link has its number`
  if (number === 0) return planLinkZeroMove(why, old, after)
  const more = gone.length + added.length > 0 ? ' Leave the other links as they are.' : ''
  return {
    why,
    manual: `In services/corosync.yaml give the link another number in the same change: links: [ …, { network: ${linkNetwork(number, next)}, number: ${freeLinkNumber(old) ?? 'a free one'} } ], and let each node keep its old address behind the new one until that is deployed: ${linkNetwork(number, next)}: [NEW, OLD]. Then run quorate deploy.${more}`,
  }
}

/**
 * A link's address must exist until corosync drops the link. Otherwise the link is down while other steps depend on it.
 */
function refuseEarlyAddressRemoval(
  { gone }: LinkChanges,
  old: CorosyncSettings,
  after: PerHost<CorosyncSettings>,
): CorosyncChangeRefusal | null {
  for (const number of gone) {
    const network = linkNetwork(number, old)
    const affectedNodes = old.cluster.nodes.flatMap((node) => {
      const address = nodeLinkAddress(number, old.cluster, node.name)
      const host = after[node.name]
      if (host === undefined || address === null) return []
      const nodeAddresses = host.standing[network]
      return nodeAddresses === undefined || nodeAddresses.includes(address) ? [] : [{ name: node.name, address }]
    })
    const [first] = affectedNodes
    if (first === undefined) continue
    const names = affectedNodes.map(({ name, address }) => `${name} (${address})`).join(', ')
    return {
      why: `link ${number} is taken away while ${names} gives up its address in "${network}" in the same change (nodes/${first.name}.yaml, addresses.${network})`,
      manual: `Keep the old address behind the new one for this change, ${network}: [NEW, ${first.address}], run quorate deploy, and take it out afterwards.`,
    }
  }
  return null
}

function describeLink(number: number, settings: CorosyncSettings): string {
  return `link ${number} ("${linkNetwork(number, settings)}")`
}
