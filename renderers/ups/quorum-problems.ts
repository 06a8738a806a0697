import {
  defaultDebianRelease,
  listNodes,
  runsProxmox,
  serviceDefinition,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import { sumBy } from '../shared/collections.ts'
import { listFedNodes } from './definition.ts'

interface CorosyncVotes {
  readonly links: readonly (string | { readonly network: string })[]
  readonly votes?: Readonly<Record<string, number>>
  readonly twoNode?: boolean
  readonly device?: { readonly algorithm?: string; readonly votes?: number }
}

/** Proxmox VE 8 cannot disarm HA (pve-ha-manager 5.1.3 added that), so the watchdog resets a node without quorum. */
export function findQuorumProblems(lab: Lab): readonly Finding[] {
  const corosync = serviceDefinition<CorosyncVotes>(lab, 'corosync')
  const networks = corosync?.links.map((link) => (typeof link === 'string' ? link : link.network))
  const cluster = listNodes(lab).filter(
    (node) => networks?.some((network) => Object.hasOwn(node.addresses, network)) ?? runsProxmox(node),
  )
  const poweredNodes = listFedNodes(lab)
  const others = cluster.filter((node) => !poweredNodes.includes(node))
  if (
    others.length === cluster.length ||
    !others.some((node) => runsProxmox8(lab, node)) ||
    hasQuorum(others, cluster, corosync)
  )
    return []
  const names = others.map(({ name }) => name).join(', ')
  const message = `the shutdown on battery leaves ${names} without quorum, and on Proxmox VE 8 the watchdog then resets a node that runs HA guests`
  const help = `add ${names} to "feeds", so that the whole cluster is shut down`
  return [warningFinding('ups-breaks-quorum', serviceLabPath('ups', 'feeds'), message, help)]
}

function runsProxmox8(lab: Lab, node: Host): boolean {
  const version = serviceDefinition<{ readonly version?: number }>(lab, 'proxmox')?.version
  return runsProxmox(node) && (version === undefined ? (node.debian ?? defaultDebianRelease) === 12 : version === 8)
}

function hasQuorum(running: readonly Host[], cluster: readonly Host[], corosync: CorosyncVotes | null): boolean {
  if (corosync?.twoNode === true) return true
  const countVotes = (nodes: readonly Host[]) => sumBy(nodes, ({ name }) => corosync?.votes?.[name] ?? 1)
  const total = countVotes(cluster)
  const { algorithm, votes } = corosync?.device ?? { votes: 0 }
  const device = votes ?? (algorithm === 'lms' ? total - 1 : 1)
  return 2 * (countVotes(running) + device) > total + device
}
