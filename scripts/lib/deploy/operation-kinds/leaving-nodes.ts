/** Deletes the secrets on the nodes that have left the lab or its cluster, once no rollback can need them. */
import { unique } from '../../../../renderers/shared/collections.ts'
import { joinWithAnd } from '../../../../renderers/shared/words.ts'
import type { HostBundles, HostConfigBundle } from '../../bundle/rendering.ts'
import type { DeployContext, OperationKind } from '../../engine/operation-kind.ts'
import { reportWarningsOnce } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { asFailure, failed, reworded } from '../../failure.ts'
import { runReadOnlyHostCommand } from '../../hosts/client/commands.ts'
import { deleteSecretsOnLeavingNode, type RemainingCopies } from '../../hosts/client/proxmox-cluster.ts'
import { isSelectedByOnly } from '../../hosts/host-selection.ts'
import { inspectHost } from '../../hosts/state/inspect.ts'
import { isPmxcfsPath } from '../../proxmox/cluster/plan-membership.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { listPlannedChanges } from '../step-writes.ts'
import { defineOperation } from './define.ts'

const labels = {
  cluster: "its copy of the cluster's configuration (with passwords and keys)",
  vpn: 'its VPN keys',
  certificates: 'its certificates',
  copies: 'the saved versions of its files',
}

export const leavingNodes: OperationKind = {
  plan({ run, state }) {
    if (state === null) return []
    const formerMembers = listFormerMembers(state).filter((node) => isSelectedByOnly(run, node))
    return unique([...listLeavingNodes(state), ...formerMembers]).map((node) => {
      const secrets = staysInLab(state, node) ? "the cluster's secrets" : "the lab's and the cluster's secrets"
      return defineOperation('delete-secrets', node, {
        title: `delete ${secrets}`,
        done: `deleted ${secrets}`,
        notDone: 'secrets not deleted',
        hosts: [node],
        when: 'after-rollout',
        duration: typicalTime('bookkeeping'),
        run: (context) => deleteSecrets(context, node),
      })
    })
  },
}

function staysInLab({ target }: RolloutState, node: string): boolean {
  const bundle = target.hosts[node]
  return bundle?.leaves !== true || bundle.parts.length > 0
}

/** A node that has lost its files and has no generations any more is done. */
function listLeavingNodes(state: RolloutState): readonly string[] {
  const leaving = [...state.facts.values()].filter(({ host }) => !staysInLab(state, host))
  const unfinished = leaving.filter(
    ({ generations, manifest }) => generations.length + (manifest?.parts.length ?? 0) > 0,
  )
  return unfinished.map(({ host }) => host)
}

/** The nodes that leave the cluster in this run, and those on which an earlier run has left the cluster's secrets. */
function listFormerMembers({ facts, membershipPlan }: RolloutState): readonly string[] {
  const clusters = new Set([...facts.values()].map(({ pve }) => pve?.cluster))
  const earlier = [...facts.values()].filter(
    ({ pve, leftClusters = [] }) => pve?.cluster == null && leftClusters.some((cluster) => clusters.has(cluster)),
  )
  const isJoining = (node: string) => membershipPlan?.joiningNodes.some(({ host }) => host === node) === true
  return [
    ...(membershipPlan?.leavingNodes ?? []),
    ...earlier.map(({ host }) => host).filter((node) => !isJoining(node)),
  ]
}

async function deleteSecrets(context: DeployContext, node: string) {
  const { run, state } = context
  const stays = staysInLab(state, node)
  const copies = await findRemainingCopies(context, node)
  const allPaths = unique([state.before, state.target.hosts].flatMap(listAllSecretPaths))
  const deletion = { ...copies, secretPaths: stays ? allPaths.filter(isPmxcfsPath) : allPaths, staysInLab: stays }
  const { deleted, kept } = await deleteSecretsOnLeavingNode(run.session, node, deletion).catch((error: unknown) => {
    const byHand = `. If ${node} cannot be reached any more, ${describeManualDeletion(state, node, copies.hasMember)}`
    const next = `run quorate deploy again${stays ? '' : byHand}`
    throw reworded(asFailure(error), { now: describeLeftSecrets(state, node), next })
  })

  // A node that has left a cluster has a new /etc/pve.
  const hasLeftCluster = kept.length > 0 || deleted.some(({ kind }) => kind === 'cluster')
  const staying = (stays ? [] : listStayingSecretFiles(state, node)).filter(
    (path) => !hasLeftCluster || !isPmxcfsPath(path),
  )
  reportWarningsOnce(run, [
    ...kept.map(({ path }) => describeOnlyCopy(node, path)),
    ...staying.map((path) => `${node} keeps ${path}, which contains a secret, because it may still need that file`),
  ])

  const parts = Object.entries(labels).flatMap(([kind, label]) =>
    deleted.some((each) => each.kind === kind) ? [label] : [],
  )
  return parts.length === 0 ? ('nothing-to-do' as const) : { done: `deleted ${joinWithAnd(parts)}` }
}

function describeLeftSecrets(state: RolloutState, node: string): string {
  return `${node} has left the ${staysInLab(state, node) ? 'cluster' : 'lab'}, but still has its secrets`
}

/** The saved files are spared unless the cluster is known to have what they contain. Backup keys always are. */
function describeManualDeletion({ facts }: RolloutState, node: string, hasMember: boolean): string {
  const own = ['keys', 'acme', 'generations'].map((name) => `/var/lib/quorate/${name}`).join(' ')
  if (!hasMember) return `run on it: rm -rf ${own}`

  const ceph = facts.get(node)?.ceph === undefined ? '' : ' /etc/ceph/ceph.client.admin.keyring'
  const copies = `/var/lib/pve-cluster/backup /etc/corosync/qdevice/net/nssdb${ceph}`
  const command = `rm -rf ${own} ${copies}; find /var/lib/quorate -type f ! -name '*.enc' -delete`
  return `copy any earlier settings that you need from its /var/lib/quorate/adopted, and run on it: ${command}`
}

function describeOnlyCopy(node: string, path: string): string {
  return `${node} keeps ${path}, because the remaining nodes may have no copy of it`
}

const hashKeys = 'cd "${QUORATE_ROOT-}/" && sha256sum etc/corosync/authkey etc/pve/priv/storage/*.enc'

/** Asks one remaining node, because all members of a cluster have the same. */
async function findRemainingCopies({ run, state }: DeployContext, node: string): Promise<RemainingCopies> {
  const formerMembers = listFormerMembers(state)
  const remaining = [...state.facts.values()].filter(({ host }) => {
    const bundle = state.target.hosts[host]
    return bundle?.kind === 'node' && bundle.leaves !== true && host !== node && !formerMembers.includes(host)
  })
  const peer = remaining.find(({ pve }) => pve?.cluster != null) ?? remaining[0]
  if (peer === undefined) return { hasMember: false, keyHashes: [] }

  const { pve } = await inspectHost(peer.host, run.session)
  if (peer.pve?.cluster != null && pve?.isMounted !== true)
    throw failed('pmxcfs-unavailable', peer.host, {
      what: `/etc/pve is not mounted on ${peer.host}, so the remaining nodes are not known to have the cluster's secrets`,
      now: describeLeftSecrets(state, node),
      next: `on ${peer.host}: systemctl start pve-cluster; then run quorate deploy again`,
    })

  if (formerMembers.includes(node) && pve?.nodes.includes(node) === true)
    throw failed('cluster-leave-failed', peer.host, {
      what: `${peer.host} still lists ${node} as a member`,
      now: describeLeftSecrets(state, node),
      next: `on ${peer.host}: pvecm delnode ${node}; then run quorate deploy again`,
    })

  // sha256sum fails for a file that does not exist, and still prints the others.
  const { stdout } = await runReadOnlyHostCommand(run.session, peer.host, ['sh', '-c', hashKeys])
  const hasMember = pve?.cluster != null && !pve.nodes.includes(node)
  return { hasMember, keyHashes: stdout.match(/^[0-9a-f]{64}\b/gm) ?? [] }
}

/** After a killed run, the node's own manifest is empty, but the other nodes mostly have the same files. */
function listAllSecretPaths(hosts: HostBundles): readonly string[] {
  return Object.values(hosts).flatMap((bundle) => (bundle.kind === 'node' ? listSecretPaths(bundle) : []))
}

function listSecretPaths(bundle: HostConfigBundle | undefined): readonly string[] {
  const files = bundle?.parts.flatMap((part) => part.files) ?? []
  return files.filter(({ secrets }) => Object.keys(secrets).length > 0).map(({ path }) => path)
}

function listStayingSecretFiles({ rollout, before }: RolloutState, node: string): readonly string[] {
  const staying = listPlannedChanges(rollout).filter(({ host, stays }) => host === node && stays === true)
  return listSecretPaths(before[node]).filter((path) => staying.some((change) => change.path === path))
}
