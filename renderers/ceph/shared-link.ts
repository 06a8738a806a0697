/** Warns if Ceph and corosync use the same NIC, because Ceph's recovery traffic can cost corosync its quorum. */
import { serviceDefinition, serviceLabPath, warningFinding, type Finding, type Lab } from '../renderer.ts'
import type { CephSettings } from '../shared/model/ceph-settings.ts'
import { listPhysicalPorts } from '../shared/network/physical-ports.ts'
import { listCephMembers } from './settings.ts'

type CorosyncLinks = {
  readonly links: readonly (
    string | { readonly network: string; readonly number?: number; readonly priority?: number }
  )[]
}

export function sharedCorosyncLinkWarnings(lab: Lab, settings: CephSettings): readonly Finding[] {
  const { links = [] } = serviceDefinition<CorosyncLinks>(lab, 'corosync') ?? {}
  const corosyncNetworks = links.map((link) => (typeof link === 'string' ? link : link.network))
  if (Object.values(lab.hosts).filter(({ kind }) => kind === 'node').length < 2) return []
  const members = listCephMembers(lab, settings)
  return (['network', 'clusterNetwork'] as const).flatMap((key) => {
    const network = settings[key]
    if (network === undefined) return []
    const users = key === 'network' ? members : members.filter(({ name }) => settings.osds.includes(name))
    const shared = corosyncNetworks.flatMap((link) =>
      users.flatMap((node) => {
        const cephPorts = listPhysicalPorts(lab, node, network)
        const port = listPhysicalPorts(lab, node, link).find((name) => cephPorts.includes(name))
        return port === undefined ? [] : [{ link, node: node.name, port }]
      }),
    )
    const first = shared.find(({ link }) => link === findActiveLink(links))
    if (first === undefined) return []
    const what =
      first.link === network
        ? `Ceph shares the network "${network}" with corosync`
        : `Ceph's network "${network}" shares ${first.port} on ${first.node} with corosync's link "${first.link}"`
    const otherLink = corosyncNetworks.find((name) => !shared.some(({ link }) => link === name))
    const help =
      otherLink === undefined
        ? 'give corosync a link on a NIC that Ceph does not use, with the highest priority (services/corosync.yaml)'
        : `use "${first.link}" only as a fallback, with a lower priority than "${otherLink}", or move that link to a NIC that Ceph does not use`
    const message = `${what}, so Ceph's recovery traffic can delay corosync until nodes lose quorum`
    return [warningFinding('ceph-shares-corosync-link', serviceLabPath('ceph', key), message, help)]
  })
}

/** corosync uses the link with the highest priority, and among those the one with the lowest number. */
function findActiveLink(links: CorosyncLinks['links']): string | undefined {
  return links
    .map((link, number) => ({ number, priority: 1, ...(typeof link === 'string' ? { network: link } : link) }))
    .toSorted((a, b) => b.priority - a.priority || a.number - b.number)[0]?.network
}
