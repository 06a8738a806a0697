/** Deletes the secrets on the nodes that have left the lab or its cluster, once no rollback can need them. */
import { unique } from '../../../../renderers/shared/collections.ts'
import { joinWithAnd } from '../../../../renderers/shared/words.ts'
import type { HostBundles, HostConfigBundle } from '../../bundle/rendering.ts'
import type { DeployContext, OperationKind } from '../../engine/operation-kind.ts'
import { reportWarningsOnce } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { failed, reasonOf } from '../../failure.ts'
import { runReadOnlyHostCommand } from '../../hosts/client/commands.ts'
import { deleteSecretsOnLeavingNode, type RemainingCopies } from '../../hosts/client/proxmox-cluster.ts'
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
  plan({ state }) {
    if (state === null) return []
    return listLeavingNodes(state).map((node) =>
      defineOperation('delete-secrets', node, {
        title: "delete the lab's and the cluster's secrets",
        done: "deleted the lab's and the cluster's secrets",
        notDone: 'secrets not deleted',
        hosts: [node],
        when: 'after-rollout',
        duration: typicalTime('bookkeeping'),
        run: (context) => deleteSecrets(context, node),
      }),
    )
  },
}

/** A node that has lost its files and has no generations any more is done. */
function listLeavingNodes({ target, facts }: RolloutState): readonly string[] {
  const leaving = Object.values(target.hosts).filter(({ leaves, parts }) => leaves === true && parts.length === 0)
  return leaving.flatMap(({ host }) => {
    const fact = facts.get(host)
    const isDone = fact === undefined || fact.generations.length + (fact.manifest?.parts.length ?? 0) === 0
    return isDone ? [] : [host]
  })
}

async function deleteSecrets(context: DeployContext, node: string) {
  const { run, state } = context
  const copies = await findRemainingCopies(context, node)
  const secretPaths = unique([state.before, state.target.hosts].flatMap(listAllSecretPaths))
  const { deleted, kept } = await deleteSecretsOnLeavingNode(run.session, node, { ...copies, secretPaths })

  // A node that has left a cluster has a new /etc/pve.
  const hasLeftCluster = kept.length > 0 || deleted.some(({ kind }) => kind === 'cluster')
  const staying = listStayingSecretFiles(state, node).filter((path) => !hasLeftCluster || !isPmxcfsPath(path))
  reportWarningsOnce(run, [
    ...kept.map(({ path }) => describeOnlyCopy(node, path)),
    ...staying.map((path) => `${node} keeps ${path}, which contains a secret, because it may still need that file`),
  ])

  const parts = Object.entries(labels).flatMap(([kind, label]) =>
    deleted.some((each) => each.kind === kind) ? [label] : [],
  )
  return parts.length === 0 ? ('nothing-to-do' as const) : { done: `deleted ${joinWithAnd(parts)}` }
}

/**
 * For a node that has just left the cluster, but stays in the lab. It cannot wait for the end of the rollout, because a
 * later run would not know that the node was a member.
 */
export async function deleteClusterSecrets(context: DeployContext, node: string): Promise<void> {
  const { run } = context
  try {
    const copies = await findRemainingCopies(context, node)
    const { kept } = await deleteSecretsOnLeavingNode(run.session, node, { ...copies, staysInLab: true })
    reportWarningsOnce(
      run,
      kept.map(({ path }) => describeOnlyCopy(node, path)),
    )
  } catch (error) {
    reportWarningsOnce(run, [
      `${node} still has the cluster's secrets (${reasonOf(error)}); delete /var/lib/quorate/adopted/left-cluster.* on it`,
    ])
  }
}

function describeOnlyCopy(node: string, path: string): string {
  return `${node} keeps ${path}, because the remaining nodes may have no copy of it`
}

const hashKeys = 'cd "${QUORATE_ROOT-}/" && sha256sum etc/corosync/authkey etc/pve/priv/storage/*.enc'

/** Asks one remaining node, because all members of a cluster have the same. */
async function findRemainingCopies({ run, state }: DeployContext, node: string): Promise<RemainingCopies> {
  const remaining = [...state.facts.values()].filter(({ host }) => {
    const bundle = state.target.hosts[host]
    return bundle?.kind === 'node' && bundle.leaves !== true && host !== node
  })
  const peer = remaining.find(({ pve }) => pve?.cluster != null) ?? remaining[0]
  if (peer === undefined) return { hasMember: false, keyHashes: [] }

  const { pve } = await inspectHost(peer.host, run.session)
  if (peer.pve?.cluster != null && pve?.isMounted !== true)
    throw failed('pmxcfs-unavailable', peer.host, {
      what: `/etc/pve is not mounted on ${peer.host}, so the remaining nodes are not known to have the cluster's secrets`,
      now: `${node} has left the lab, but still has its secrets`,
      next: `on ${peer.host}: systemctl start pve-cluster; then run quorate deploy again`,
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
