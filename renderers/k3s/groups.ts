import { netId, type Group, type Member, type PerHost, type Probe } from '../renderer.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import type { K3sSettings } from './settings.ts'

/** Servers with an etcd inside are a quorum, those with another one a pool; agents are a pool that needs any server. */
export function groups(all: PerHost<K3sSettings>): readonly Group[] {
  const cluster = Object.values(all)[0]?.cluster
  if (cluster === undefined) return []
  const names = cluster.servers.map(({ name }) => name).filter((name) => all[name] !== undefined)
  const agents = Object.values(all).filter(({ role }) => role === 'agent')
  const isQuorum = cluster.datastore.length === 0
  const servers: Group = {
    id: 'k3s.server',
    kind: isQuorum ? 'quorum' : 'pool',
    minimum: isQuorum ? Math.floor(names.length / 2) + 1 : Math.min(1, names.length - 1),
    soakSeconds: 10,
    // The first one begins the cluster that the others join.
    members: names.map((name) => ({
      ...member(all[name] as K3sSettings),
      up: [ready(name), { ...knows(name, names), peers: names.filter((peer) => peer !== name) }],
    })),
    agree: [],
  }
  if (agents.length === 0) return [servers]
  const members = agents.map((mine) => {
    const { needs, ...own } = member(mine)
    return { ...own, needs: [...needs, names.map((name) => memberId('server', name))], up: agentUp }
  })
  const minimum = Math.min(1, agents.length - 1)
  return [servers, { id: 'k3s.agent', kind: 'pool', minimum, soakSeconds: 5, members, agree: [] }]
}

/** "k3s.server@k1" */
export function memberId(role: K3sSettings['role'], host: string): string {
  return `k3s.${role}@${host}`
}

function member({ role, name, network, cluster: { stores } }: K3sSettings): Omit<Member, 'up'> {
  const data = role === 'server' && stores !== undefined ? [stores] : []
  return { id: memberId(role, name), host: name, votes: 1, needs: [[netId(network, name)], ...data], provides: [] }
}

/** Asked of the host's own API server, which is only ready when it reaches its etcd. */
function ready(name: string): Probe {
  return {
    title: `the API server of ${name} is ready`,
    run: ['k3s', 'kubectl', 'get', '--raw=/readyz'],
    exit: [0],
    stdout: '^ok$',
    withinSeconds: 120,
  }
}

/** A server that left for good still counts in the servers' etcd until its node is deleted. */
function knows(name: string, servers: readonly string[]): Probe {
  const rows = servers.map((server) => String.raw`(?=[^]*^${server}\s+Ready[\s,])`)
  return {
    title: `${name} sees all servers ready, and none that is gone`,
    run: ['k3s', 'kubectl', 'get', 'nodes', '--no-headers'],
    exit: [0],
    stdout: String.raw`(?<![^])${rows.join('')}(?![^]*^\S+\s+NotReady\S*\s+\S*(?:etcd|control-plane))`,
    quote: String.raw`^\S+ +\S+(?= +\S*(?:etcd|control-plane))`,
    withinSeconds: 120,
  }
}

const agentUp: readonly Probe[] = [
  unitActive('k3s-agent.service', 60),
  {
    title: 'the kubelet is well',
    run: ['curl', '-sS', '--fail', '--max-time', '2', 'http://127.0.0.1:10248/healthz'],
    exit: [0],
    withinSeconds: 60,
  },
]
