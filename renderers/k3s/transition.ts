import type { Id, PerHost, RolloutTransition } from '../renderer.ts'
import { recreateClusterInstructions, readdressClusterInstructions } from './recreate-cluster.ts'
import { k3sTokenSecretId } from './config.ts'
import type { K3sCluster, K3sSettings } from './settings.ts'

/**
 * Changes are rolling, but are refused if the cluster's data depends on the setting or if they would create a second
 * cluster.
 */
export function k3sTransition(
  before: PerHost<K3sSettings>,
  after: PerHost<K3sSettings>,
  secrets: ReadonlySet<Id> = new Set(),
): RolloutTransition {
  const next = Object.values(after)[0]?.cluster
  if (next === undefined) return { kind: 'rolling' }
  if (secrets.has(k3sTokenSecretId) && Object.keys(before).length > 0) {
    const why =
      'the token changes, which protects the data that the servers share: with another one, none of them starts'
    return refuse(why, 'Restore the old token (quorate secrets set k3s.token), and run quorate deploy.')
  }
  const refusals = Object.values(before).flatMap(({ cluster }) => refuseUnsafeChange(cluster, next) ?? [])
  return refusals[0] ?? { kind: 'rolling' }
}

function refuseUnsafeChange(previous: K3sCluster, next: K3sCluster): RolloutTransition | null {
  // Switching to other members of the same etcd needs only a restart.
  const isSameStore = previous.datastore.some((url) => next.datastore.includes(url))
  const immutableKey = (['pods', 'services', 'datastore'] as const).find(
    (key) => String(previous[key]) !== String(next[key]) && !(key === 'datastore' && isSameStore),
  )
  if (immutableKey !== undefined) {
    const why = `"${immutableKey}" changes, and k3s cannot move what the cluster has already`
    const recreateOption = `Or create a new cluster, without anything that runs in this one. ${recreateClusterInstructions(previous, next)}`
    return refuse(why, `Leave "${immutableKey}" as it was, and run quorate deploy. ${recreateOption}`)
  }
  // Servers only track each other by name and address if they use embedded etcd.
  return next.datastore.length > 0 ? null : refuseUnsafeMemberChange(previous, next)
}

function refuseUnsafeMemberChange(previous: K3sCluster, next: K3sCluster): RolloutTransition | null {
  const missing = (from: K3sCluster, to: K3sCluster) =>
    from.servers.filter(({ name }) => !to.servers.some((server) => server.name === name)).map(({ name }) => name)
  const [joined, left] = [missing(next, previous), missing(previous, next)]
  const first = next.servers[0]?.name ?? ''
  if (joined.includes(first)) {
    const why = `${first} joins as the first server, and the first server creates a cluster of its own`
    return refuse(why, `Move ${first} behind the others under servers: in services/k3s.yaml, and run quorate deploy.`)
  }
  // See CriticalControlArgs in k3s's pkg/daemons/config/types.go, which pkg/cluster/bootstrap.go compares.
  if (joined.length > 0 && previous.disable.includes('servicelb') !== next.disable.includes('servicelb')) {
    const why = `${joined.join(', ')} would join while the servers do not agree on servicelb`
    return refuse(why, 'Change "disable" in a commit of its own, run quorate deploy, and add the server afterwards.')
  }
  if (joined.length > 0 && left.length > 0) {
    const why = `${joined.join(', ')} would join while ${left.join(', ')} still counts as a member of the servers' etcd`
    const [removed = ''] = left
    return refuse(
      why,
      `In a commit of its own, remove ${left.join(', ')}, run quorate deploy, and on a server: k3s kubectl delete node ${removed}. Then add the new one.`,
    )
  }
  const [moved, ...more] = next.servers.filter(({ name, address }) =>
    previous.servers.some((server) => server.name === name && server.address !== address),
  )
  if (moved === undefined) return null
  if (more.length > 0 || next.servers.length === 1) {
    const names = [moved, ...more].map(({ name }) => name).join(', ')
    const why = `the addresses of ${names} change, by which the servers' etcd knows its members`
    return refuse(why, readdressClusterInstructions(next))
  }
  const why = `the address of the server ${moved.name} changes, and the others' etcd would look for it at the old one`
  return refuse(
    why,
    `In separate commits: remove ${moved.name}, run quorate deploy, and on a server: k3s kubectl delete node ${moved.name}. Then add it again with its new address, as the last.`,
  )
}

function refuse(why: string, manual: string): RolloutTransition {
  return { kind: 'refuse', why, manual }
}
