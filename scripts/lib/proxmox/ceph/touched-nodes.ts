/** Finds the Ceph members whose network or firewall a step changes, whatever the lab says about Ceph. Pure. */
import type { Renderer } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { StepChangesOnHost } from '../../rollout/rollout.ts'
import type { MergedRolloutStep } from '../../rollout/steps/merge-steps.ts'
import { listHostsWithCeph, listHostsWithCephDaemons, type CephCandidate } from './members.ts'
import { findLabNetworksOfAddresses, listCephAddresses } from './networks.ts'
import type { CephReading } from './read-cluster.ts'
import { listCephMemberNodes } from './report.ts'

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
  const withDaemons = listHostsWithCephDaemons(nodes)
  if (reading.kind === 'no-answer') {
    const subnets = nodes.flatMap(({ ceph }) => ceph?.subnets ?? [])
    const members = withDaemons.length > 0 ? withDaemons : listHostsWithCeph(nodes)
    return { members, networks: findLabNetworksOfAddresses(target, subnets) }
  }
  const { report } = reading
  const addresses = [...listCephAddresses(report, 'public'), ...listCephAddresses(report, 'cluster')]
  return { members: listCephMemberNodes(report), networks: findLabNetworksOfAddresses(target, addresses) }
}

export function findCephNodesTouchedByStep(
  step: Pick<MergedRolloutStep, 'interrupts' | 'writes' | 'parts'>,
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
  return members.filter(
    (node) =>
      isInterrupted(node) ||
      paths.has('/etc/pve/firewall/cluster.fw') ||
      paths.has(`/etc/pve/nodes/${node}/host.fw`) ||
      step.writes.some(
        (write) => write.host === node && write.changes.length > 0 && (closesPorts(node) || reloadsNetworking(write)),
      ),
  )
}

const networkUnits =
  /^(networking|systemd-networkd|frr|nftables|netfilter-persistent|ufw|firewalld|pve-firewall|proxmox-firewall)(\.service)?$/
const networkPrograms = /(^|\/)(ifreload|ifup|ifdown|nft|ip6?tables-restore|ufw|pve-firewall)$/
const cephUnits = /^ceph(-(mon|osd|mgr|mds)\b|\.target$)/

/** Custom services need not declare what they interrupt, and Ceph may use NICs that the lab does not describe. */
function reloadsNetworking({ acts }: StepChangesOnHost): boolean {
  return acts.some((action) =>
    'run' in action
      ? networkPrograms.test(action.run[0] ?? '')
      : action.do !== 'enable' && (networkUnits.test(action.unit) || cephUnits.test(action.unit)),
  )
}
