/**
 * Finds the addresses of interfaces that are not in /etc/network/interfaces, such as those set up by NetworkManager,
 * netplan or systemd-networkd.
 */
import { findBracedConfigSections } from '../shared/formats/parse-braced-config.ts'
import type { ImportFact, RunningHost } from '../renderer.ts'
import { isIpAddress, isIpAddressOrCidr, findContainingSubnet } from '../shared/network/subnet.ts'
import { unique } from '../shared/collections.ts'
import { findKeepalivedKeywordValue, readVrrpInstances, type ImportedVrrpInstance } from './parse-conf.ts'

/**
 * Returns the interfaces of the host's routers with the addresses that the kernel reports. If it reports none,
 * keepalived's source address is used.
 */
export function importVrrpInterfaceAddresses(host: RunningHost): readonly ImportFact[] {
  const instances = readVrrpInstances([host])
  const nics = unique(instances.map((entry) => entry.interface)).filter(
    (nic) => nic !== '' && !isInInterfacesFile(host, nic),
  )
  return nics.flatMap((nic): readonly ImportFact[] => {
    const nicInstances = instances.filter((entry) => entry.interface === nic)
    const [first] = nicInstances
    const vips = nicInstances.flatMap(({ addresses }) => addresses)
    const kernelAddresses = (host.standing ?? []).filter(
      (entry) => entry.interface === nic && !vips.includes(entry.address.split('/')[0] ?? ''),
    )
    const addresses =
      kernelAddresses.length > 0
        ? kernelAddresses.map(({ address }) => address)
        : unique(nicInstances.flatMap(sourceAddressWithPrefix))
    if (first === undefined || addresses.length === 0) return []
    return [{ at: first.at, kind: 'link', interface: nic, ports: null, addresses, gateways: [], mtu: null }]
  })
}

function isInInterfacesFile({ files }: RunningHost, nic: string): boolean {
  const texts = Object.entries(files).filter(([path]) => path.startsWith('/etc/network/interfaces'))
  return texts.some(([, { text }]) =>
    text.split('\n').some((line) => /^\s*iface\s+(\S+)/.exec(line)?.[1]?.split(':')[0] === nic),
  )
}

/** Returns "unicast_src_ip" with the prefix length of a virtual IP in the same subnet. */
function sourceAddressWithPrefix({ statements }: ImportedVrrpInstance): readonly string[] {
  const source = findKeepalivedKeywordValue(statements, 'unicast_src_ip')?.text ?? ''
  const vips = findBracedConfigSections(statements, 'virtual_ipaddress').flatMap(({ body }) =>
    body.map(({ text }) => text.split(' ')[0] ?? ''),
  )
  const subnets = vips.filter((address) => /\/(?!32$|128$)\d+$/.test(address) && isIpAddressOrCidr(address))
  const subnet = isIpAddress(source) ? findContainingSubnet(source, subnets) : null
  return subnet === null ? [] : [`${source}/${subnet.split('/')[1]}`]
}
