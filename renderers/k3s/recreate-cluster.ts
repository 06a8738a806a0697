/**
 * Manual instructions for changing settings that k3s applies only when it creates a cluster. The commands are from
 * docs.k3s.io.
 */
import type { K3sClusterSettings } from './settings.ts'

const dataDirectory = '/var/lib/rancher/k3s'

/** Replaces the cluster with a new one and discards all its data. */
export function recreateK3sClusterInstructions(previous: K3sClusterSettings, next: K3sClusterSettings): string {
  const keepsDatastore = next.datastore.length > 0 && String(previous.datastore) === String(next.datastore)
  const clearDatastoreStep = keepsDatastore
    ? `; on a datastore member, unless other programs keep keys there: etcdctl --endpoints=${next.datastore[0]} del --prefix /`
    : ''
  return withServiceRemoved(`on each k3s host: k3s-killall.sh, and rm -rf ${dataDirectory}${clearDatastoreStep}`)
}

/**
 * For a change of every server's address. The first server is reset to a single-member cluster that keeps all data, and
 * the others rejoin it.
 */
export function readdressK3sServersInstructions({ servers }: K3sClusterSettings): string {
  const [first, ...others] = servers
  const joining = others.map(({ name }) => name).join(', ')
  const rejoinStep = others.length === 0 ? '' : `; on ${joining}: rm -rf ${dataDirectory}/server/db`
  return withServiceRemoved(`on ${first?.name}: k3s server --cluster-reset --node-ip=${first?.address}${rejoinStep}`)
}

function withServiceRemoved(steps: string): string {
  return `Remove services/k3s.yaml from the lab, and run quorate deploy --apply; ${steps}; then add services/k3s.yaml again as it is now, and run quorate deploy --apply.`
}
