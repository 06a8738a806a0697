/** The example container and VM of a new lab. They are commented out, so that the lab has no guest yet. */
import {
  ipFromBigInt,
  isIpInSubnet,
  parseIpAddress,
  subnetToIpRange,
  usableIpRangeOfSubnet,
} from '../../../renderers/shared/network/subnet.ts'
import { isProxmoxPlatform, chooseLabDebianRelease, type InitAnswers } from './answers.ts'

export const exampleGuestPath = 'guests/wiki.yaml'

/** Where the examples go, and what they must not use. */
export interface ExampleGuestSite extends Pick<InitAnswers, 'platform' | 'nodes' | 'shape' | 'storage' | 'guests'> {
  /** Besides the nodes' addresses and gateways. */
  readonly usedAddresses: readonly string[]
  readonly usedVmids: readonly number[]
}

export function locateExampleGuests(answers: InitAnswers): ExampleGuestSite {
  const { dnsServers = [], usedVmids = [] } = answers.installed ?? {}
  return { ...answers, usedAddresses: [...dnsServers, answers.witness ?? ''], usedVmids }
}

const lanNote =
  "# Make sure that no other device has its address, and that your router's DHCP range does not include it.\n"

/** `schema` is the relative path to lab.schema.json. */
export function exampleGuestFiles(site: ExampleGuestSite, network: string, schema: string): Record<string, string> {
  const address = chooseExampleGuestAddress(site)
  if (address === null) return {}
  const second = isProxmoxPlatform(site.platform) ? chooseExampleGuestAddress(site, address) : null
  const header = `# yaml-language-server: $schema=${schema}#/$defs/guest\n`
  return {
    [exampleGuestPath]: header + formatExampleContainer(site, address, network),
    ...(second !== null && { 'guests/docker.yaml': header + formatExampleVm(site, second, network) }),
  }
}

/** False if the file describes a real guest. `labFiles` are keyed by path relative to the lab's folder. */
export function hasExampleContainer(labFiles: Readonly<Record<string, string>>): boolean {
  return /^# type: lxc$/m.test(labFiles[exampleGuestPath] ?? '')
}

/** Null if the lab has no network for guests, or if that network is full. `excludedAddress` is another example's address. */
export function chooseExampleGuestAddress(site: ExampleGuestSite, excludedAddress = ''): string | null {
  const { nodes, guests, shape, usedAddresses } = site
  if (guests === null) return null
  const { family, first, last } = usableIpRangeOfSubnet(guests)
  if (shape !== 'lan') {
    // The router and the nodes have the first addresses.
    const free = [19, 20, nodes.length + 1, nodes.length + 2]
      .map((offset) => first + BigInt(offset))
      .find((ip) => ip > first + BigInt(nodes.length) && ip <= last && ipFromBigInt(family, ip) !== excludedAddress)
    return free === undefined ? null : ipFromBigInt(family, free)
  }
  const isInLan = (ip: string) => parseIpAddress(ip) !== null && isIpInSubnet(ip, guests)
  const nodeIps = nodes.flatMap(({ addresses }) => addresses.map((address) => address.split('/')[0]!))
  const gateways = nodes.flatMap((each) => each.gateways)
  const others = [...gateways, ...usedAddresses, excludedAddress]
  const toNumber = (ip: string) => subnetToIpRange(ip).first
  const taken = new Set([...nodeIps, ...others].filter(isInLan).map(toNumber))
  // Addresses near a node are most likely outside the router's DHCP range. The gap leaves room for more nodes.
  const node = toNumber(nodeIps.find(isInLan)!)
  const offsets = Array.from({ length: taken.size + 9 }, (_, index) => BigInt(index))
  const candidates = [
    ...offsets.map((offset) => node + 9n + offset),
    ...offsets.map((offset) => node - offset),
    ...offsets.map((offset) => node + offset),
  ]
  const free = candidates.find((ip) => ip >= first && ip <= last && !taken.has(ip))
  return free === undefined ? null : ipFromBigInt(family, free)
}

function findFreeExampleVmid({ usedVmids }: ExampleGuestSite, from = 110): number {
  let vmid = from
  while (usedVmids.includes(vmid)) vmid += 1
  return vmid
}

function formatExampleContainer(site: ExampleGuestSite, address: string, network: string): string {
  const { nodes, shape } = site
  const canCreate = isProxmoxPlatform(site.platform)
  const when = canCreate ? 'To have the next deployment create it' : 'After you have created it on the node'
  const next = `#
# Next: lab/services/haproxy.yaml forwards traffic to guests, and lab/services/dnsmasq.yaml provides DNS and DHCP.
# For examples, run "npx --no-install quorate explain haproxy" and "npx --no-install quorate explain dnsmasq".
`
  return `# An example container ${shape === 'lan' ? 'on your LAN' : 'with a NIC on vmbr1'}. The file name is the guest's name.
${shape === 'lan' ? lanNote : ''}# ${when}, uncomment the settings below, then run: npx --no-install quorate check
#
# title: The wiki
# type: lxc
# vmid: ${findFreeExampleVmid(site)}
# node: ${nodes[0]?.name}
# addresses:
#   ${network}: ${address}
${canCreate ? '# create: {}\n' : ''}${shape === 'lan' ? '' : next}`
}

function formatExampleVm(site: ExampleGuestSite, address: string, network: string): string {
  const { nodes, storage, shape } = site
  const storages = [...(storage === undefined ? [] : [storage]), ...(nodes[0]?.storages ?? [])]
  const files = storages.find(({ content }) => content.includes('vztmpl'))?.id ?? 'local'
  const image = `debian-${chooseLabDebianRelease(site)}-genericcloud-amd64.qcow2`
  return `# An example VM. The file name is the guest's name.
${shape === 'lan' ? lanNote : ''}# It needs a cloud image from https://cloud.debian.org/images/cloud/. Upload the image to the storage "${files}" under "Import",
# or have the node download it, with a dated URL and its published checksum:  image: { url: URL, sha512: CHECKSUM }
# For an Ubuntu image add "os: ubuntu". For a system that quorate must not log in to, add "os: other".
# To have the next deployment create the VM, uncomment the settings below, then run: npx --no-install quorate check
#
# type: vm
# vmid: ${findFreeExampleVmid(site, findFreeExampleVmid(site) + 1)}
# node: ${nodes[0]?.name}
# memory: 2GiB
# addresses:
#   ${network}: ${address}
# create:
#   image: ${files}:import/${image}
#   disk: 16GiB
#   cores: 2
`
}
