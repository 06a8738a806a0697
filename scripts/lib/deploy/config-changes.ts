/** How a run would change Proxmox VE's cluster-wide configuration files. */
import type { ManagedFileMetadata } from '../bundle/rendering.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import {
  pveConfigFileNameFromPath,
  pveConfigFileNames,
  readPveConfigFiles,
  type PveConfigFiles,
  type PveConfigChange,
  type PveConfigProblem,
} from '../proxmox/cluster/config/config-files.ts'
import { findPveConfigConflicts } from '../proxmox/cluster/config/conflicts.ts'
import type { Session } from '../hosts/session.ts'
import {
  mergeEntriesIntoCoManagedFile,
  isCoManagedFile,
  currentCoManagedFileOnHost,
} from '../hosts/state/shared-entries.ts'
import { hostsSharingPmxcfs, pmxcfsInstanceId } from '../hosts/state/pmxcfs-sharing.ts'
import { listPausedJobs } from '../proxmox/cluster/config/backup-coverage.ts'
import type { RolloutState } from '../engine/step/rollout-state.ts'
import { manifestOfChangedFile } from '../engine/step/files/staged-files.ts'
import { unique } from '../../../renderers/shared/collections.ts'

export interface PlannedPveConfigChange extends PveConfigChange {
  /** The reachable nodes that share the /etc/pve files after the run. */
  readonly nodes: readonly string[]
  /** The subset of `nodes` that already shares the files. */
  readonly joined: readonly string[]
  /** All nodes that share the files, including unreachable ones. */
  readonly members: readonly string[]
  /** The backup jobs that the lab has deployed so far. */
  readonly previousJobs: readonly string[]
  /** The passwords and keys of storages that the run writes. */
  readonly storageSecrets: readonly ManagedFileMetadata[]
}

/** Returns one change for each cluster or standalone node whose files the run writes, or whose pruning is paused. */
export async function planPveClusterConfigChanges(
  session: Session,
  state: RolloutState,
): Promise<readonly PlannedPveConfigChange[]> {
  const { facts, rollout, membershipPlan } = state
  const all = rollout.waves.flat().flatMap(({ writes }) => writes.flatMap(({ changes }) => changes))
  const isStorageSecret = (path: string) => path.startsWith('/etc/pve/priv/storage/')
  const changes = all.filter(({ path }) => pveConfigFileNameFromPath(path) !== undefined || isStorageSecret(path))
  const stores = new Map(
    [...listPausedJobs(facts), ...changes]
      .flatMap(({ host }) => facts.get(host) ?? [])
      .map((fact) => [pmxcfsInstanceId(fact), fact.host]),
  )
  return await mapConcurrently([...stores.values()], async (writer): Promise<PlannedPveConfigChange> => {
    const sharingNodes = hostsSharingPmxcfs(facts, writer).filter(
      ({ host }) => state.target.hosts[host]?.kind === 'node',
    )
    const nodes = sharingNodes.map(({ host }) => host)
    const joined = nodes.filter((node) => membershipPlan?.joiningNodes.some(({ host }) => host === node) !== true)
    const node = membershipPlan !== null && nodes.includes(membershipPlan.peer.host) ? membershipPlan.peer.host : writer
    const before = await readPveConfigFiles(session, node)
    const after = { ...before }
    let previousJobs: readonly string[] = []
    const own = changes.filter(({ host }) => nodes.includes(host))
    for (const change of own) {
      const [name, file] = [pveConfigFileNameFromPath(change.path), manifestOfChangedFile(state, change)]
      if (name === undefined || !isCoManagedFile(file) || change.stays === true) continue
      const live = { ...currentCoManagedFileOnHost(facts, change.host, file), text: before[name] }
      after[name] = mergeEntriesIntoCoManagedFile(file, live, change.kind === 'removed' ? 'remove' : null).toString(
        'latin1',
      )
      if (name === 'jobs.cfg') previousJobs = [...live.names]
    }
    const members = unique([...nodes, ...sharingNodes.flatMap(({ pve }) => pve?.nodes ?? [])])
    const remainingNode = nodes.find((host) => state.target.hosts[host]?.leaves !== true) ?? node
    return {
      node,
      before,
      after,
      managedEntries: listOwnEntries(state, remainingNode),
      nodes,
      joined,
      members,
      previousJobs,
      storageSecrets: own
        .filter(({ path, kind }) => isStorageSecret(path) && kind !== 'removed')
        .map((change) => manifestOfChangedFile(state, change)),
    }
  })
}

/**
 * Finds conflicts between entries that are already on the nodes. No host is contacted, because the facts include these
 * files.
 */
export function findDeployedPveConfigConflicts(state: RolloutState): readonly PveConfigProblem[] {
  const fact = [...state.facts.values()].find(({ pve }) => pve !== null)
  if (fact === undefined) return []
  const config = Object.fromEntries(
    pveConfigFileNames.map((name) => [name, fact.texts[`/etc/pve/${name}`] ?? '']),
  ) as PveConfigFiles
  // ha/groups.cfg is only read if the lab writes it.
  return findPveConfigConflicts({ ...config, 'ha/resources.cfg': '' }, listOwnEntries(state, fact.host))
}

function listOwnEntries({ target }: RolloutState, node: string): PveConfigChange['managedEntries'] {
  const files = target.hosts[node]?.parts.flatMap((part) => part.files) ?? []
  return Object.fromEntries(
    files.flatMap(({ path, entries = {} }) => {
      const name = pveConfigFileNameFromPath(path)
      return name === undefined ? [] : [[name, Object.keys(entries)]]
    }),
  )
}
