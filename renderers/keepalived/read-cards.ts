/** Where a host stands that has no /etc/network/interfaces for it: as NetworkManager, netplan and systemd-networkd set it up. */
import { sectionsIn } from '../shared/formats/braces.ts'
import type { Fact, RunningHost } from '../renderer.ts'
import { isAddress, isSubnet, subnetOf } from '../shared/network/subnet.ts'
import { argumentOf, instancesOn, type RunningInstance } from './running.ts'

/** The interfaces of its routers, with the addresses that its kernel has there, or else that from which keepalived speaks. */
export function cardsOf(host: RunningHost): readonly Fact[] {
  const instances = instancesOn([host])
  const cards = [...new Set(instances.map((one) => one.interface))].filter(
    (card) => card !== '' && !isWritten(host, card),
  )
  return cards.flatMap((card): readonly Fact[] => {
    const own = instances.filter((one) => one.interface === card)
    const [first] = own
    const virtual = own.flatMap(({ addresses }) => addresses)
    const standing = (host.standing ?? []).filter(
      (one) => one.interface === card && !virtual.includes(one.address.split('/')[0] ?? ''),
    )
    const addresses = standing.length > 0 ? standing.map(({ address }) => address) : [...new Set(own.flatMap(speaking))]
    if (first === undefined || addresses.length === 0) return []
    return [{ at: first.at, kind: 'link', interface: card, ports: null, addresses, gateways: [], mtu: null }]
  })
}

function isWritten({ files }: RunningHost, card: string): boolean {
  const texts = Object.entries(files).filter(([path]) => path.startsWith('/etc/network/interfaces'))
  return texts.some(([, { text }]) =>
    text.split('\n').some((line) => /^\s*iface\s+(\S+)/.exec(line)?.[1]?.split(':')[0] === card),
  )
}

/** "unicast_src_ip", with the prefix of a virtual address of its subnet. */
function speaking({ statements }: RunningInstance): readonly string[] {
  const source = argumentOf(statements, 'unicast_src_ip')?.text ?? ''
  const virtual = sectionsIn(statements, 'virtual_ipaddress').flatMap(({ body }) =>
    body.map(({ text }) => text.split(' ')[0] ?? ''),
  )
  const subnets = virtual.filter((address) => /\/(?!32$|128$)\d+$/.test(address) && isSubnet(address))
  const near = isAddress(source) ? subnetOf(source, subnets) : null
  return near === null ? [] : [`${source}/${near.split('/')[1]}`]
}
