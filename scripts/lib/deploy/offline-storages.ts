/** Proxmox VE accepts any storage in storage.cfg. Only activating it shows a wrong export, password or mount point. */
import { reportWarningsOnce, type DeploymentRun } from '../engine/run.ts'
import type { RolloutState } from '../engine/step/rollout-state.ts'
import { findBundleFile } from '../hosts/state/bundle-lookup.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { queryStorages } from './health/storages.ts'
import { isStorageSecret } from './refusals/config-changes.ts'
import { listPlannedChanges } from './step-writes.ts'

const configPath = '/etc/pve/storage.cfg'

/**
 * For the end of a run, because a new guest may serve a storage. Asks the nodes only if the run has written a storage or
 * its password, or has added a node to the cluster.
 */
export async function warnAboutOfflineStorages(run: DeploymentRun, state: RolloutState): Promise<void> {
  const { target, facts, rollout, membershipPlan } = state
  if (target.isRehearsal === true) return

  const hasChanged = listPlannedChanges(rollout).some(({ path }) => path === configPath || isStorageSecret(path))
  const nodes = hasChanged ? [...facts.keys()] : (membershipPlan?.joiningNodes ?? []).map(({ host }) => host)
  const offline = await mapConcurrently(nodes, (node) => listOfflineLabStorages(run, state, node))

  for (const [id, group] of Map.groupBy(offline.flat(), (each) => each.id)) {
    const where = group.map(({ node }) => node).join(', ')
    const next = `"pvesm list ${id}" shows the error there; correct the storage in services/proxmox.yaml or its secret, or bring it online`
    reportWarningsOnce(run, [`the storage "${id}" is deployed, but offline on ${where}; ${next}`])
  }
}

async function listOfflineLabStorages(run: DeploymentRun, { target }: RolloutState, node: string) {
  const bundle = target.hosts[node]
  const ids = Object.keys((bundle && findBundleFile(bundle, configPath))?.entries ?? {})
  if (ids.length === 0 || bundle?.leaves === true) return []

  const storages = await queryStorages(run.commands, node)
  if (storages === null)
    reportWarningsOnce(run, [`${node} cannot list its storages, so they may be offline; see "pvesm status" there`])

  return (storages ?? []).filter(({ id, isActive }) => ids.includes(id) && !isActive).map(({ id }) => ({ node, id }))
}
