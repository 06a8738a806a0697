import type { Id, PerHost, RolloutTransition } from '../renderer.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import { recreateK3sClusterInstructions, readdressK3sServersInstructions } from './recreate-cluster.ts'
import { k3sTokenSecretId } from './config.ts'
import type { K3sClusterSettings, K3sSettings } from './settings.ts'

/**
 * Chooses a rolling update. Refuses a change to a setting that the cluster's data depends on, and a change that would
 * create a second cluster.
 */
export function k3sRolloutStrategy(
  before: PerHost<K3sSettings>,
  after: PerHost<K3sSettings>,
  secrets: ReadonlySet<Id> = new Set(),
): RolloutTransition {
  const next = Object.values(after)[0]?.cluster
  if (next === undefined) return { kind: 'rolling' }
  if (secrets.has(k3sTokenSecretId) && Object.keys(before).length > 0) {
    const why =
      "the token changes, but the servers' shared data is encrypted with the old one, so no server would start"
    return refuse(why, 'Restore the old token (quorate secrets set k3s.token), and run quorate deploy --apply.')
  }
  const refusals = Object.values(before).flatMap(({ cluster }) => refuseUnsafeChange(cluster, next) ?? [])
  return refusals[0] ?? rejoinFirstServer(before, after, next) ?? { kind: 'rolling' }
}

/** Agents have no database and no access to the API, so they pass. */
const oldNodeIsDeletedScript = [
  '[ -d "${QUORATE_ROOT-}/var/lib/rancher/k3s/server/db" ] || exit 0',
  'nodes=$(k3s kubectl get nodes --no-headers) || exit',
  String.raw`! printf '%s\n' "$nodes" | grep "^$1  *NotReady"`,
].join('; ')

/**
 * A first server without k3s was reinstalled if another server has k3s. The embedded etcd rejects it as a duplicate until
 * its old Kubernetes node is deleted (pkg/etcd/etcd.go). The probe also fails while the other servers' API is down, in
 * which case rejoin.sh could not tell the cluster from a new one.
 */
function rejoinFirstServer(
  before: PerHost<K3sSettings>,
  after: PerHost<K3sSettings>,
  { servers, datastore }: K3sClusterSettings,
): RolloutTransition | null {
  const [first = '', ...others] = servers.map(({ name }) => name)
  const peer = others.find((name) => before[name]?.role === 'server')
  if (datastore.length > 0 || peer === undefined || before[first] !== undefined || after[first] === undefined)
    return null
  return {
    kind: 'by-hand',
    why: `${first} was reinstalled, and can only rejoin the cluster after its old Kubernetes node is deleted`,
    manual: `Make sure that k3s runs on the other servers, and run this on ${peer}: k3s kubectl delete node ${first}. Then run quorate deploy --apply again, and ${first} rejoins the cluster.`,
    done: defineProbe({
      title: `the API works, and the old Kubernetes node ${first} is deleted`,
      run: ['sh', '-c', oldNodeIsDeletedScript, 'sh', first],
    }),
    rest: 'goes-on',
  }
}

function refuseUnsafeChange(previous: K3sClusterSettings, next: K3sClusterSettings): RolloutTransition | null {
  // Switching to other members of the same etcd needs only a restart.
  const isSameStore = previous.datastore.some((url) => next.datastore.includes(url))
  const immutableKey = (['pods', 'services', 'datastore'] as const).find(
    (key) => String(previous[key]) !== String(next[key]) && !(key === 'datastore' && isSameStore),
  )
  if (immutableKey !== undefined) {
    const why = `"${immutableKey}" changes, and k3s cannot migrate an existing cluster to the new value`
    const recreateOption = `Or create a new cluster, which loses everything that runs in this one. ${recreateK3sClusterInstructions(previous, next)}`
    return refuse(why, `Restore the old value of "${immutableKey}", and run quorate deploy --apply. ${recreateOption}`)
  }
  // Servers only track each other by name and address if they use embedded etcd.
  return next.datastore.length > 0 ? null : refuseUnsafeMemberChange(previous, next)
}

function refuseUnsafeMemberChange(previous: K3sClusterSettings, next: K3sClusterSettings): RolloutTransition | null {
  const missing = (from: K3sClusterSettings, to: K3sClusterSettings) =>
    from.servers.filter(({ name }) => !to.servers.some((server) => server.name === name)).map(({ name }) => name)
  const [joined, left] = [missing(next, previous), missing(previous, next)]
  const first = next.servers[0]?.name ?? ''
  if (left.length === previous.servers.length) {
    const why = `${left.join(', ')} would leave before a new server has the cluster's data`
    const manual = `Keep the old servers, add the new ones at the end of "servers" in services/k3s.yaml, and run quorate deploy --apply. Then remove one old server per commit: run quorate deploy --apply, and on a new server: k3s kubectl delete node NAME.`
    return refuse(why, manual)
  }
  if (joined.includes(first)) {
    const why = `${first} is new and listed as the first server, so it would create a separate cluster`
    return refuse(why, `Move ${first} to the end of "servers" in services/k3s.yaml, and run quorate deploy --apply.`)
  }
  // See CriticalControlArgs in k3s's pkg/daemons/config/types.go, which pkg/cluster/bootstrap.go compares.
  if (joined.length > 0 && previous.disable.includes('servicelb') !== next.disable.includes('servicelb')) {
    const why = `${joined.join(', ')} would join while the servers disagree on whether servicelb is enabled`
    return refuse(why, 'Change "disable" in a separate commit, run quorate deploy --apply, and then add the server.')
  }
  if (joined.length > 0 && left.length > 0) {
    const why = `${joined.join(', ')} would join while the embedded etcd still counts ${left.join(', ')} among its members`
    return refuse(
      why,
      `In a separate commit, remove ${left.join(', ')}, run quorate deploy --apply, and run this on a server: k3s kubectl delete node ${left.join(' ')}. Then add the new server.`,
    )
  }
  const [moved, ...more] = next.servers.filter(({ name, address }) =>
    previous.servers.some((server) => server.name === name && server.address !== address),
  )
  if (moved === undefined) return null
  if (more.length > 0 || next.servers.length === 1) {
    const names = [moved, ...more].map(({ name }) => name).join(', ')
    const why = `the embedded etcd identifies its members by address, and the address changes for ${names}`
    return refuse(why, readdressK3sServersInstructions(next))
  }
  const why = `the address of the server ${moved.name} changes, but etcd on the other servers would keep using the old one`
  return refuse(
    why,
    `Use separate commits: remove ${moved.name}, run quorate deploy --apply, and run this on a server: k3s kubectl delete node ${moved.name}. Then add it again at the end of "servers", with its new address.`,
  )
}

function refuse(why: string, manual: string): RolloutTransition {
  return { kind: 'refuse', why, manual }
}
