/**
 * Renderer for k3s, a Kubernetes cluster with a quorum of servers, and agents. Debian does not package k3s, so its
 * binary comes from the lab's `release`, or from an administrator.
 */
import {
  fullMeshFlow,
  selectServiceHosts,
  serviceDefinition,
  serviceLabPath,
  type PartActivation,
  type Renderer,
  type RollbackScope,
  type Flow,
  type Lab,
  type Group,
  type GroupMember,
  type PerHost,
  type Probe,
} from '../renderer.ts'
import type { Listener } from '../shared/model/listener.ts'
import { unitActiveProbe } from '../shared/units/systemd.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import { unique } from '../shared/collections.ts'
import { selectHostsInOrder, definePool, defineMember } from '../shared/service-members.ts'
import { describeTokenChanges } from './effects.ts'
import { k3sAgentTokenSecretId, k3sMemberId, k3sParts, k3sTokenSecretId } from './parts.ts'
import { validateK3sService } from './problems.ts'
import { k3sBinaryUpgradeSpec } from './upgrade.ts'
import schema from './schema.json' with { type: 'json' }
import { k3sSettingsByHost, k3sRanges, type K3sSettings } from './settings.ts'
import { k3sRolloutStrategy, kubernetesNodeName } from './transition.ts'
import type { K3sService } from './schema.ts'

export const k3s: Renderer<K3sSettings> = {
  service: 'k3s',
  hasNamedMembers: true,
  version: 1,
  schema,
  problems: validateK3sService,
  flows: k3sNetworkFlows,
  unauthenticatedListeners: listVxlanListeners,
  settings: k3sSettingsByHost,
  effects: describeTokenChanges,
  parts: k3sParts,
  secretRecipes: () => ({ [k3sTokenSecretId]: { type: 'token' }, [k3sAgentTokenSecretId]: { type: 'token' } }),
  groups: k3sAvailabilityGroups,
  transition: k3sRolloutStrategy,
  rollback,
  program: k3sBinaryUpgradeSpec,
  reader: async () => (await import('./read.ts')).k3sImportReader,
}

/**
 * The first start of k3s cannot be rolled back. Stopping k3s leaves its pods running, and the pods need the kernel
 * variables that k3s has set.
 */
function rollback({ before, acts }: PartActivation<K3sSettings>): RollbackScope {
  const leftovers = 'the containers, interfaces, iptables rules and kernel variables of a new k3s node'
  return { irreversible: before === null && acts.some((act) => 'unit' in act) ? [leftovers] : [] }
}

const ports = { api: 6443, etcd: [2379, 2380], kubelet: 10_250, vxlan: 8472 } as const

/**
 * The ports are from docs.k3s.io/installation/requirements. Pods reach the API and the kubelet on a host's own address,
 * through the pod network's interfaces.
 */
function k3sNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<K3sService>(lab, 'k3s')
  if (service === null) return []
  const { network, agents = [], datastore = [] } = service
  const servers = selectHostsInOrder(lab, service.servers)
  const members = unique([...servers, ...selectServiceHosts(lab, agents)])
  const tcp = { protocol: 'tcp', ports: [ports.api, ports.kubelet] } as const
  const to = members.map(({ name }) => name)
  const flows = [
    fullMeshFlow(lab, 'k3s', members, network, [tcp, { protocol: 'udp', ports: [ports.vxlan] }]),
    { title: 'k3s pods', from: [k3sRanges(service).pods], network: null, to, traffic: [tcp] },
  ]
  if (datastore.length > 0) return flows
  return [...flows, fullMeshFlow(lab, 'k3s etcd', servers, network, [{ protocol: 'tcp', ports: ports.etcd }])]
}

/** The kernel accepts VXLAN packets at every address, from anyone, and delivers them to the pods. */
function listVxlanListeners(lab: Lab): readonly Listener[] {
  const socket = { title: "the pods' VXLAN", addresses: ['0.0.0.0'], protocol: 'udp', port: ports.vxlan } as const
  const at = serviceLabPath('k3s', 'network')
  return Object.keys(k3sSettingsByHost(lab)).map((host) => ({ ...socket, host, at }))
}

/**
 * Servers form a quorum if they use embedded etcd, and a pool if they use an external datastore. Agents form a pool
 * that needs at least one server.
 */
function k3sAvailabilityGroups(byHost: PerHost<K3sSettings>): readonly Group[] {
  const cluster = Object.values(byHost)[0]?.cluster
  if (cluster === undefined) return []
  const names = cluster.servers.map(({ name }) => name).filter((name) => byHost[name] !== undefined)
  // The first server creates the cluster that the others join.
  const servers = names.map((name) => groupMember(byHost[name]!, [apiReadyProbe(name), serverListProbe(name, names)]))
  const pool = definePool('k3s.server', 10, servers)
  const minimum = Math.floor(names.length / 2) + 1
  const serverGroup: Group = cluster.datastore.length === 0 ? { ...pool, kind: 'quorum', minimum } : pool
  const anyServer = names.map((name) => k3sMemberId('server', name))
  const agents = Object.values(byHost)
    .filter(({ role }) => role === 'agent')
    .map((settings) => groupMember(settings, agentProbes))
    .map((member) => ({ ...member, needs: [...member.needs, anyServer] }))
  return agents.length === 0 ? [serverGroup] : [serverGroup, definePool('k3s.agent', 5, agents)]
}

function groupMember({ role, name, network, cluster: { stores } }: K3sSettings, up: readonly Probe[]): GroupMember {
  const member = defineMember(k3sMemberId(role, name), name, network, up)
  return role === 'server' && stores !== undefined ? { ...member, needs: [...member.needs, stores] } : member
}

/** Queries the host's own API server, which only reports ready if it can reach its etcd. */
function apiReadyProbe(name: string): Probe {
  const run = ['k3s', 'kubectl', 'get', '--raw=/readyz']
  return defineProbe({ title: `the API server of ${name} is ready`, run, stdout: '^ok$', withinSeconds: 120 })
}

/**
 * Checks the cluster's list of servers. A removed server that is still listed fails the probe, because it remains a
 * member of the embedded etcd until its Kubernetes node is deleted.
 */
function serverListProbe(name: string, servers: readonly string[]): Probe {
  const rows = servers.map((server) => String.raw`(?=[^]*^${kubernetesNodeName(server)}\s+Ready[\s,])`)
  return defineProbe({
    title: `${name} sees all servers ready, and none that is gone`,
    run: ['k3s', 'kubectl', 'get', 'nodes', '--no-headers'],
    stdout: String.raw`(?<![^])${rows.join('')}(?![^]*^\S+\s+NotReady\S*\s+\S*(?:etcd|control-plane))`,
    quote: String.raw`^\S+ +\S+(?= +\S*(?:etcd|control-plane))`,
    withinSeconds: 120,
    peers: servers.filter((peer) => peer !== name),
  })
}

const agentProbes: readonly Probe[] = [
  unitActiveProbe('k3s-agent.service', 60),
  defineProbe({
    title: 'the kubelet is well',
    run: ['curl', '-sS', '--fail', '--max-time', '2', 'http://127.0.0.1:10248/healthz'],
    withinSeconds: 60,
  }),
]
