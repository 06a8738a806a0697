/** How a run would change Proxmox VE's cluster-wide configuration files. */
import type { FileManifest } from '../../bundle/rendering.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import {
  pveConfigFileNameFromPath,
  pveConfigFileNames,
  readPveConfigFiles,
  type PveConfigFiles,
  type PveConfigChange,
  type PveConfigProblem,
} from '../../proxmox/cluster/config/config-files.ts'
import { findPveConfigConflicts } from '../../proxmox/cluster/config/conflicts.ts'
import type { Session } from '../../hosts/session.ts'
import { mergeCoManagedFile, isCoManagedFile, liveCoManagedFile } from '../../hosts/state/shared-entries.ts'
import { hostsSharingPmxcfs, pmxcfsInstanceId } from '../../hosts/state/pmxcfs-sharing.ts'
import { listPausedJobs } from '../../proxmox/cluster/config/backup-coverage.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { manifestOfChangedFile } from '../../engine/step/files/staged-files.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { listPlannedChanges } from '../step-writes.ts'

export interface PlannedConfigChange extends PveConfigChange {
  /** The reachable nodes that share the /etc/pve files after the run. */
  readonly nodes: readonly string[]
  /** The subset of `nodes` that already shares the files. */
  readonly joined: readonly string[]
  /** All nodes that share the files, including unreachable ones. */
  readonly members: readonly string[]
  /** The backup jobs that the lab has deployed so far. */
  readonly previousJobs: readonly string[]
  /** The passwords and keys of storages that the run writes. */
  readonly storageSecrets: readonly FileManifest[]
}

/** Returns one change for each cluster or standalone node whose files the run writes, or whose pruning is paused. */
export function planPveConfigChanges(session: Session, state: RolloutState): Promise<readonly PlannedConfigChange[]> {
  const { facts, rollout } = state
  const changes = listPlannedChanges(rollout).filter(
    ({ path }) => pveConfigFileNameFromPath(path) !== undefined || isStorageSecret(path),
  )
  const writers = [...listPausedJobs(facts), ...changes].flatMap(({ host }) => facts.get(host) ?? [])
  const stores = new Map(writers.map((fact) => [pmxcfsInstanceId(fact), fact.host]))
  return mapConcurrently([...stores.values()], async (writer): Promise<PlannedConfigChange> => {
    const { target, membershipPlan } = state
    const sharingNodes = hostsSharingPmxcfs(facts, writer).filter(({ host }) => target.hosts[host]?.kind === 'node')
    const nodes = sharingNodes.map(({ host }) => host)
    const joined = nodes.filter((node) => membershipPlan?.joiningNodes.some(({ host }) => host === node) !== true)
    const node = membershipPlan !== null && nodes.includes(membershipPlan.peer.host) ? membershipPlan.peer.host : writer
    const before = await readPveConfigFiles(session, node)
    const after = { ...before }
    let previousJobs: readonly string[] = []
    const storageSecrets: FileManifest[] = []
    for (const change of changes.filter(({ host }) => nodes.includes(host))) {
      const name = pveConfigFileNameFromPath(change.path)
      const file = manifestOfChangedFile(state, change)
      const isRemoved = change.kind === 'removed'
      if (isStorageSecret(change.path) && !isRemoved) storageSecrets.push(file)
      if (name === undefined || !isCoManagedFile(file) || change.stays === true) continue
      const live = { ...liveCoManagedFile(facts, change.host, file), text: before[name] }
      after[name] = mergeCoManagedFile(file, live, isRemoved ? 'remove' : null).toString('latin1')
      if (name === 'jobs.cfg') previousJobs = [...live.names]
    }
    const members = unique([...nodes, ...sharingNodes.flatMap(({ pve }) => pve?.nodes ?? [])])
    const managedEntries = listOwnEntries(state, nodes.find((host) => target.hosts[host]?.leaves !== true) ?? node)
    return { node, before, after, managedEntries, nodes, joined, members, previousJobs, storageSecrets }
  })
}

export function isStorageSecret(path: string): boolean {
  return path.startsWith('/etc/pve/priv/storage/')
}

/** Finds conflicts between entries that are already on the nodes. The facts have these files, so no host is asked. */
export function findDeployedPveConfigConflicts(state: RolloutState): readonly PveConfigProblem[] {
  const fact = [...state.facts.values()].find(({ pve }) => pve !== null)
  if (fact === undefined) return []
  const texts = pveConfigFileNames.map((name) => [name, fact.texts[`/etc/pve/${name}`] ?? ''])
  const config = Object.fromEntries(texts) as PveConfigFiles
  // ha/groups.cfg is only read if the lab writes it.
  return findPveConfigConflicts({ ...config, 'ha/resources.cfg': '' }, listOwnEntries(state, fact.host))
}

function listOwnEntries({ target }: RolloutState, node: string): PveConfigChange['managedEntries'] {
  const own: Record<string, readonly string[]> = {}
  for (const { path, entries = {} } of target.hosts[node]?.parts.flatMap((part) => part.files) ?? []) {
    const name = pveConfigFileNameFromPath(path)
    if (name !== undefined) own[name] = Object.keys(entries)
  }
  return own
}
