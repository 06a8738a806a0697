import type { Id, PerHost, Transition } from '../renderer.ts'
import { beginAnew, readdressedAll } from './begin-anew.ts'
import { tokenSecret } from './config.ts'
import type { Cluster, K3sSettings } from './settings.ts'

/** Rolling, but for what the cluster's data depend on, and for what would begin another one. */
export function transition(
  before: PerHost<K3sSettings>,
  after: PerHost<K3sSettings>,
  secrets: ReadonlySet<Id> = new Set(),
): Transition {
  const now = Object.values(after)[0]?.cluster
  if (now === undefined) return { kind: 'rolling' }
  if (secrets.has(tokenSecret) && Object.keys(before).length > 0) {
    const why =
      'the token changes, which protects the data that the servers share: with another one, none of them starts'
    return refuse(why, 'Restore the old token (quorate secrets set k3s.token), and run quorate deploy.')
  }
  const whys = Object.values(before).flatMap(({ cluster }) => unsafe(cluster, now) ?? [])
  return whys[0] ?? { kind: 'rolling' }
}

function unsafe(old: Cluster, now: Cluster): Transition | null {
  // Other members of the same etcd need only a restart.
  const isSameStore = old.datastore.some((url) => now.datastore.includes(url))
  const fixed = (['pods', 'services', 'datastore'] as const).find(
    (key) => String(old[key]) !== String(now[key]) && !(key === 'datastore' && isSameStore),
  )
  if (fixed !== undefined) {
    const why = `"${fixed}" changes, and k3s cannot move what the cluster has already`
    const anew = `Or create a new cluster, without anything that runs in this one. ${beginAnew(old, now)}`
    return refuse(why, `Leave "${fixed}" as it was, and run quorate deploy. ${anew}`)
  }
  // Only servers with an etcd of their own know each other by name and address.
  return now.datastore.length > 0 ? null : unsafeMembers(old, now)
}

function unsafeMembers(old: Cluster, now: Cluster): Transition | null {
  const missing = (from: Cluster, to: Cluster) =>
    from.servers.filter(({ name }) => !to.servers.some((server) => server.name === name)).map(({ name }) => name)
  const [joined, left] = [missing(now, old), missing(old, now)]
  const first = now.servers[0]?.name ?? ''
  if (joined.includes(first)) {
    const why = `${first} joins as the first server, and the first server creates a cluster of its own`
    return refuse(why, `Move ${first} behind the others under servers: in services/k3s.yaml, and run quorate deploy.`)
  }
  // CriticalControlArgs in pkg/daemons/config/types.go, compared in pkg/cluster/bootstrap.go.
  if (joined.length > 0 && old.disable.includes('servicelb') !== now.disable.includes('servicelb')) {
    const why = `${joined.join(', ')} would join while the servers do not agree on servicelb`
    return refuse(why, 'Change "disable" in a commit of its own, run quorate deploy, and add the server afterwards.')
  }
  if (joined.length > 0 && left.length > 0) {
    const why = `${joined.join(', ')} would join while ${left.join(', ')} still counts as a member of the servers' etcd`
    const [gone = ''] = left
    return refuse(
      why,
      `In a commit of its own, remove ${left.join(', ')}, run quorate deploy, and on a server: k3s kubectl delete node ${gone}. Then add the new one.`,
    )
  }
  const [moved, ...more] = now.servers.filter(({ name, address }) =>
    old.servers.some((server) => server.name === name && server.address !== address),
  )
  if (moved === undefined) return null
  if (more.length > 0 || now.servers.length === 1) {
    const names = [moved, ...more].map(({ name }) => name).join(', ')
    const why = `the addresses of ${names} change, by which the servers' etcd knows its members`
    return refuse(why, readdressedAll(now))
  }
  const why = `the address of the server ${moved.name} changes, and the others' etcd would look for it at the old one`
  return refuse(
    why,
    `In separate commits: remove ${moved.name}, run quorate deploy, and on a server: k3s kubectl delete node ${moved.name}. Then add it again with its new address, as the last.`,
  )
}

function refuse(why: string, manual: string): Transition {
  return { kind: 'refuse', why, manual }
}
