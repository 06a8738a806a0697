/** Decides whether the nodes of a new lab share a LAN with their guests, or need networks of their own. */
import { isPrivateAddress } from '../../../renderers/shared/network/subnet.ts'
import { listNodeSubnets, type InitWizardNode } from './answers.ts'

/** The subnet that all nodes are in, preferably IPv4; null if there is none. A /32 or /128 address is in no subnet. */
export function findSharedSubnet(nodes: readonly InitWizardNode[]): string | null {
  const [first = [], ...others] = nodes.map((node) => listNodeSubnets([node]))
  const shared = first.filter(
    (subnet) => !/^[\d.]+\/3[12]$|\/12[78]$/.test(subnet) && others.every((subnets) => subnets.includes(subnet)),
  )
  return shared.find((subnet) => !subnet.includes(':')) ?? shared[0] ?? null
}

/** Rented servers can share a subnet too, but its other addresses belong to other customers. */
export function isOnPrivateLan(nodes: readonly InitWizardNode[]): boolean {
  const subnet = findSharedSubnet(nodes)
  return subnet !== null && isPrivateAddress(subnet.split('/')[0]!)
}
