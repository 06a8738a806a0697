/**
 * Decides how a change of k3s is rolled out. The rules and commands are from docs.k3s.io, and from these files under pkg/
 * in k3s's source: cluster/bootstrap.go (token-file, server), cluster/managed.go (cluster-init, datastore-endpoint),
 * cli/server/server.go (advertise-address, tls-san, disable) and executor/embed/embed.go (flannel-iface).
 */
import type { Id, PerHost, RolloutTransition } from '../renderer.ts'
import { defineProbe } from '../shared/model/defaults.ts'
import { setDifference } from '../shared/model/lab-effect.ts'
import { k3sTokenSecretId } from './parts.ts'
import type { K3sCluster, K3sSettings } from './settings.ts'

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
  return refusals[0] ?? rejoinFirstServer(before, after, next) ?? rollOut(before, after)
}

/** Two members cannot reach each other's pods while only one of them has changed to the other network. */
function rollOut(before: PerHost<K3sSettings>, after: PerHost<K3sSettings>): RolloutTransition {
  const podPath = ({ cluster, flannelInterface, network }: K3sSettings) =>
    cluster.podInterface ?? (flannelInterface === undefined ? null : `network ${network}`)
  const moved = Object.values(after).filter((next) => podPath(before[next.name] ?? next) !== podPath(next))
  if (moved.length === 0) return { kind: 'rolling' }
  const hosts = moved.map(({ name }) => name).join(', ')
  const caution = `flannel changes its interface on ${hosts}: pods may not reach those on other hosts until these have restarted k3s, and need a restart if the MTU is smaller`
  return { kind: 'rolling', caution }
}

/** Kubernetes allows no capitals, so k3s registers a host under its name in lower case. */
export function kubernetesNodeName(host: string): string {
  return host.toLowerCase()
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
  { servers, datastore }: K3sCluster,
): RolloutTransition | null {
  const [first = '', ...others] = servers.map(({ name }) => name)
  const peer = others.find((name) => before[name]?.role === 'server')
  if (datastore.length > 0 || peer === undefined || before[first] !== undefined || after[first] === undefined)
    return null
  return {
    kind: 'by-hand',
    why: `${first} was reinstalled, and can only rejoin the cluster after its old Kubernetes node is deleted`,
    manual: `Make sure that k3s runs on the other servers, and run this on ${peer}: k3s kubectl delete node ${kubernetesNodeName(first)}. Then run quorate deploy --apply again, and ${first} rejoins the cluster.`,
    done: defineProbe({
      title: `the API works, and the old Kubernetes node ${first} is deleted`,
      run: ['sh', '-c', oldNodeIsDeletedScript, 'sh', kubernetesNodeName(first)],
    }),
    rest: 'goes-on',
  }
}

function refuseUnsafeChange(previous: K3sCluster, next: K3sCluster): RolloutTransition | null {
  // Switching to other members of the same etcd needs only a restart.
  const isSameStore = previous.datastore.some((url) => next.datastore.includes(url))
  const immutableKey = (['pods', 'services', 'datastore'] as const).find(
    (key) => String(previous[key]) !== String(next[key]) && !(key === 'datastore' && isSameStore),
  )
  if (immutableKey !== undefined) {
    const why = `"${immutableKey}" changes, and k3s cannot migrate an existing cluster to the new value`
    const recreateOption = `Or create a new cluster, which loses everything that runs in this one. ${recreateInstructions(previous, next)}`
    return refuse(why, `Restore the old value of "${immutableKey}", and run quorate deploy --apply. ${recreateOption}`)
  }
  // Servers only track each other by name and address if they use embedded etcd.
  return next.datastore.length > 0 ? null : refuseUnsafeMemberChange(previous, next)
}

function refuseUnsafeMemberChange(previous: K3sCluster, next: K3sCluster): RolloutTransition | null {
  const oldNames = previous.servers.map(({ name }) => name)
  const names = next.servers.map(({ name }) => name)
  const joined = setDifference(names, oldNames)
  const left = setDifference(oldNames, names)
  const [first = ''] = names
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
    const manual = `In a separate commit, remove ${left.join(', ')}, run quorate deploy --apply, and run this on a server: k3s kubectl delete node ${left.map(kubernetesNodeName).join(' ')}. Then add the new server.`
    return refuse(why, manual)
  }
  return refuseAddressChange(previous, next)
}

function refuseAddressChange(previous: K3sCluster, next: K3sCluster): RolloutTransition | null {
  const [moved, ...more] = next.servers.filter(({ name, address }) =>
    previous.servers.some((server) => server.name === name && server.address !== address),
  )
  if (moved === undefined) return null
  if (more.length > 0 || next.servers.length === 1) {
    const names = [moved, ...more].map(({ name }) => name).join(', ')
    const why = `the embedded etcd identifies its members by address, and the address changes for ${names}`
    return refuse(why, readdressInstructions(next))
  }
  const why = `the address of the server ${moved.name} changes, but etcd on the other servers would keep using the old one`
  const manual = `Use separate commits: remove ${moved.name}, run quorate deploy --apply, and run this on a server: k3s kubectl delete node ${kubernetesNodeName(moved.name)}. Then add it again at the end of "servers", with its new address.`
  return refuse(why, manual)
}

function refuse(why: string, manual: string): RolloutTransition {
  return { kind: 'refuse', why, manual }
}

const dataDirectory = '/var/lib/rancher/k3s'

/** For a setting that k3s applies only when it creates a cluster. The old cluster's data is discarded. */
function recreateInstructions(previous: K3sCluster, next: K3sCluster): string {
  const keepsDatastore = next.datastore.length > 0 && String(previous.datastore) === String(next.datastore)
  const clearDatastoreStep = keepsDatastore
    ? `; on a datastore member, unless other programs keep keys there: etcdctl --endpoints=${next.datastore[0]} del --prefix /`
    : ''
  return withServiceRemoved(
    `on each k3s host: reboot to end its pods, and then rm -rf ${dataDirectory}${clearDatastoreStep}`,
  )
}

/**
 * For a change of every server's address. The first server is reset to a single-member cluster that keeps all data, and
 * the others rejoin it.
 */
function readdressInstructions({ servers }: K3sCluster): string {
  const [first, ...others] = servers
  const joining = others.map(({ name }) => name).join(', ')
  const rejoinStep = others.length === 0 ? '' : `; on ${joining}: rm -rf ${dataDirectory}/server/db`
  return withServiceRemoved(`on ${first?.name}: k3s server --cluster-reset --node-ip=${first?.address}${rejoinStep}`)
}

function withServiceRemoved(steps: string): string {
  return `Remove services/k3s.yaml from the lab, and run quorate deploy --apply; ${steps}; then add services/k3s.yaml again as it is now, and run quorate deploy --apply.`
}
