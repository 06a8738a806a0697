/** The network cards of a new guest: one for each of its networks, in their order. */
import { subnetOf } from '../../shared/network/subnet.ts'
import type { Address, Lab } from '../../renderer.ts'
import type { Guest } from './guests-of.ts'

export interface Card {
  readonly network: string
  readonly bridge: string
  /** As pct(1) and qm(1) take it, sorted: "gw=10.0.1.1", "ip=10.0.1.60/24", "mtu=1400". */
  readonly at: readonly string[]
}

export function cardsOf(lab: Lab, host: Guest): readonly Card[] {
  const leading = { 4: gatewayOf(lab, host, 4), 6: gatewayOf(lab, host, 6) }
  return Object.values(host.addresses).map(({ network, addresses }) => {
    const { bridge, mtu } = lab.networks[network]!
    const ip = ([4, 6] as const).flatMap((family) => {
      // Proxmox VE gives a card one address of each family.
      const address = addresses.find((each) => each.family === family)
      if (address === undefined) return []
      const way = leading[family]
      const end = family === 4 ? '' : '6'
      return [`ip${end}=${written(address)}`, ...(way?.network === network ? [`gw${end}=${way.address}`] : [])]
    })
    const at = [...ip, ...(mtu === null ? [] : [`mtu=${mtu}`])].toSorted()
    return { network, bridge: bridge ?? '', at }
  })
}

function written({ ip, prefix }: Address): string {
  return `${ip}/${prefix}`
}

/** The next hop that the guest names, or else the virtual router of the first of its networks that has one. */
function gatewayOf(lab: Lab, { addresses }: Guest, family: 4 | 6) {
  const isOf = (address: string) => address.includes(':') === (family === 6)
  const attachments = Object.values(addresses)
  const named = attachments.flatMap(({ network, gateways }) =>
    gateways.filter(isOf).map((address) => ({ network, address })),
  )
  const routers = attachments.flatMap(({ network }) => {
    const { router, subnets } = lab.networks[network]!
    return router
      .filter((address) => isOf(address) && subnetOf(address, subnets) !== null)
      .map((address) => ({ network, address }))
  })
  return named[0] ?? routers[0] ?? null
}
