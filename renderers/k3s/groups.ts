import { networkAttachmentId, type Group, type GroupMember, type PerHost, type Probe } from '../renderer.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import type { K3sSettings } from './settings.ts'

/**
 * Servers form a quorum if they use embedded etcd, and a pool if they use an external datastore. Agents form a pool
 * that needs at least one server.
 */
export function k3sAvailabilityGroups(byHost: PerHost<K3sSettings>): readonly Group[] {
  const cluster = Object.values(byHost)[0]?.cluster
  if (cluster === undefined) return []
  const names = cluster.servers.map(({ name }) => name).filter((name) => byHost[name] !== undefined)
  const agents = Object.values(byHost).filter(({ role }) => role === 'agent')
  const isQuorum = cluster.datastore.length === 0
  const servers: Group = {
    id: 'k3s.server',
    kind: isQuorum ? 'quorum' : 'pool',
    minimum: isQuorum ? Math.floor(names.length / 2) + 1 : Math.min(1, names.length - 1),
    soakSeconds: 10,
    // The first server creates the cluster that the others join.
    members: names.map((name) => ({
      ...groupMember(byHost[name] as K3sSettings),
      up: [apiReadyProbe(name), { ...serverListProbe(name, names), peers: names.filter((peer) => peer !== name) }],
    })),
    agree: [],
  }
  if (agents.length === 0) return [servers]
  const members = agents.map((settings) => {
    const { needs, ...rest } = groupMember(settings)
    return { ...rest, needs: [...needs, names.map((name) => k3sGroupMemberId('server', name))], up: agentProbes }
  })
  const minimum = Math.min(1, agents.length - 1)
  return [servers, { id: 'k3s.agent', kind: 'pool', minimum, soakSeconds: 5, members, agree: [] }]
}

/** For example "k3s.server@k1". */
export function k3sGroupMemberId(role: K3sSettings['role'], host: string): string {
  return `k3s.${role}@${host}`
}

function groupMember({ role, name, network, cluster: { stores } }: K3sSettings): Omit<GroupMember, 'up'> {
  const datastoreNeeds = role === 'server' && stores !== undefined ? [stores] : []
  return {
    id: k3sGroupMemberId(role, name),
    host: name,
    votes: 1,
    needs: [[networkAttachmentId(network, name)], ...datastoreNeeds],
    provides: [],
  }
}

/** Queries the host's own API server, which only reports ready if it can reach its etcd. */
function apiReadyProbe(name: string): Probe {
  return defineProbe({
    title: `the API server of ${name} is ready`,
    run: ['k3s', 'kubectl', 'get', '--raw=/readyz'],
    stdout: '^ok$',
    withinSeconds: 120,
  })
}

/**
 * Checks the cluster's list of servers. A removed server that is still listed fails the probe, because it remains a
 * member of the embedded etcd until its Kubernetes node is deleted.
 */
function serverListProbe(name: string, servers: readonly string[]): Probe {
  const rows = servers.map((server) => String.raw`(?=[^]*^${server}\s+Ready[\s,])`)
  return defineProbe({
    title: `${name} sees all servers ready, and none that is gone`,
    run: ['k3s', 'kubectl', 'get', 'nodes', '--no-headers'],
    stdout: String.raw`(?<![^])${rows.join('')}(?![^]*^\S+\s+NotReady\S*\s+\S*(?:etcd|control-plane))`,
    quote: String.raw`^\S+ +\S+(?= +\S*(?:etcd|control-plane))`,
    withinSeconds: 120,
  })
}

const agentProbes: readonly Probe[] = [
  systemdUnitActiveProbe('k3s-agent.service', 60),
  {
    title: 'the kubelet is well',
    run: ['curl', '-sS', '--fail', '--max-time', '2', 'http://127.0.0.1:10248/healthz'],
    exit: [0],
    withinSeconds: 60,
  },
]
