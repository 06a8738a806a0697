/** Finds the Ceph members whose network or firewall a step changes, whatever the lab says about Ceph. Pure. */
import type { Renderer } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { HostWrite } from '../../rollout/rollout.ts'
import type { MergedStep } from '../../rollout/steps/merge-steps.ts'
import { isIpAddressOrCidr, subnetsOverlap } from '../../../../renderers/shared/network/subnet.ts'
import { unique, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import { listHostsWithCeph, listHostsWithCephDaemons, type CephReading } from './read-cluster.ts'
import { listCephMemberNodes, type CephCandidate } from './report.ts'

export interface CephFootprint {
  readonly members: readonly string[]
  /** The lab's networks that carry Ceph. Null if any of them may, as when a network gets new addresses. */
  readonly networks: readonly string[] | null
}

export function findCephFootprint(
  reading: CephReading,
  nodes: readonly CephCandidate[],
  target: LabRendering,
): CephFootprint {
  if (reading.kind === 'none') return { members: [], networks: [] }
  if (reading.kind === 'no-answer') {
    const subnets = nodes.flatMap(({ ceph }) => ceph?.subnets ?? [])
    const members = unlessEmpty(listHostsWithCephDaemons(nodes)) ?? listHostsWithCeph(nodes)
    return { members, networks: findLabNetworks(target, subnets) }
  }
  const { monitors, osds } = reading.report
  const publicSide = [...monitors, ...osds].filter(({ node }) => node !== null).flatMap(({ endpoints }) => endpoints)
  const clusterSide = osds.filter(({ node }) => node !== null).flatMap(({ clusterEndpoints }) => clusterEndpoints)
  const addresses = unique([...publicSide, ...clusterSide].map(({ ip }) => ip))
  return { members: listCephMemberNodes(reading.report), networks: findLabNetworks(target, addresses) }
}

/** Returns the networks that contain the addresses or subnets, or null if the lab does not have them all. */
function findLabNetworks({ traffic }: LabRendering, addresses: readonly string[]): readonly string[] | null {
  const matches = addresses.filter(isIpAddressOrCidr).map((address) => {
    const found = (traffic?.addresses ?? []).filter(({ ip }) => subnetsOverlap(ip, address)).map((each) => each.network)
    for (const [network, subnets] of Object.entries(traffic?.networks ?? {}))
      if (subnets.some((subnet) => subnetsOverlap(address, subnet))) found.push(network)
    return found
  })
  return matches.length === 0 || matches.some(({ length }) => length === 0) ? null : unique(matches.flat())
}

export function findCephNodesTouchedByStep(
  step: Pick<MergedStep, 'interrupts' | 'writes' | 'parts'>,
  { members, networks }: CephFootprint,
  { target, renderers }: { readonly target: LabRendering; readonly renderers: readonly Renderer[] },
): readonly string[] {
  const paths = new Set(step.writes.flatMap(({ changes }) => changes.map(({ path }) => path)))
  const isInterrupted = (node: string) =>
    step.interrupts.some((id) => {
      const [, network, host] = /^net:(.+)@(.+)$/.exec(id) ?? []
      return host === node && (networks?.includes(network ?? '') ?? true)
    })
  const closesPorts = (node: string) =>
    renderers.some((renderer) => {
      const settings = target.hosts[node]?.services[renderer.service]?.settings
      const filter = settings === undefined ? undefined : renderer.packetFilter?.(settings)
      return filter !== undefined && step.parts.includes(filter.closingPart)
    })
  if (paths.has('/etc/pve/firewall/cluster.fw')) return members
  return members.filter((node) => {
    if (isInterrupted(node) || paths.has(`/etc/pve/nodes/${node}/host.fw`)) return true
    const writes = step.writes.filter(({ host, changes }) => host === node && changes.length > 0)
    return writes.some((write) => closesPorts(node) || reloadsNetworking(write))
  })
}

const networkUnits =
  /^(networking|systemd-networkd|frr|nftables|netfilter-persistent|ufw|firewalld|pve-firewall|proxmox-firewall)(\.service)?$/
const networkPrograms = /(^|\/)(ifreload|ifup|ifdown|nft|ip6?tables-restore|ufw|pve-firewall)$/
const cephUnits = /^ceph(-(mon|osd|mgr|mds)\b|\.target$)/

/** Custom services need not declare what they interrupt, and Ceph may use NICs that the lab does not describe. */
function reloadsNetworking({ acts }: HostWrite): boolean {
  return acts.some((action) =>
    'run' in action
      ? networkPrograms.test(action.run[0] ?? '')
      : action.do !== 'enable' && (networkUnits.test(action.unit) || cephUnits.test(action.unit)),
  )
}
