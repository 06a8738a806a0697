/**
 * Finds the hosts that need a rollback timer although the step does not write to them, because they keep a local copy
 * of a file that pmxcfs distributes.
 */
import type { NodeLocalCopy } from '../../../../../renderers/renderer.ts'
import { findBundleFile } from '../../../hosts/state/bundle-lookup.ts'
import { inspectFilesOnHost } from '../../../hosts/state/inspect.ts'
import type { Session } from '../../../hosts/session.ts'
import type { FileStagingRequest, StagedFile } from '../../../hosts/client/stage.ts'
import type { RolloutState } from '../rollout-state.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import type { HostConfigBundle } from '../../../bundle/rendering.ts'
import { notStartedError } from '../step-result.ts'

type PutFile = Extract<StagedFile, { readonly op: 'put' }>

/** A file that is about to change on pmxcfs, with each host's local copy of it. */
interface ReplicatedFile {
  readonly file: PutFile & { readonly serial: NonNullable<PutFile['serial']> }
  readonly copies: ReadonlyMap<string, NodeLocalCopy>
}

/**
 * Adds the hosts' local copies of pmxcfs files to the staging requests. Hosts that have only a copy come first, so that
 * they are confirmed while the writing host can still restore the old content for all. Throws a FailureError if a copy
 * differs from pmxcfs, because the result of a rollback would then be unknown.
 */
export async function stageLocalCopiesOfPmxcfsFiles(
  session: Session,
  state: RolloutState,
  stages: readonly FileStagingRequest[],
): Promise<readonly FileStagingRequest[]> {
  const replicated = stages.flatMap(({ files }) => files.flatMap((file) => findReplicatedFile(state, file) ?? []))
  if (replicated.length === 0) return stages
  const hosts = unique(replicated.flatMap(({ copies }) => [...copies.keys()])).toSorted()
  const copies = new Map(
    await Promise.all(hosts.map(async (host) => [host, await stageLocalCopies(session, host, replicated)] as const)),
  )
  const writerStages = stages.map((stage) => {
    const local = copies.get(stage.host)
    if (local === undefined) return stage
    return { ...stage, files: [...stage.files, ...local.files], copyRestoreActions: local.copyRestoreActions }
  })
  const generation = stages[0]?.generation ?? ''
  const copyOnlyStages = hosts
    .filter((host) => !stages.some((stage) => stage.host === host))
    .map((host) => ({ host, generation, actions: [], record: null, ...(copies.get(host) as LocalCopyStage) }))
  return [...copyOnlyStages, ...writerStages]
}

/** A file that is new on pmxcfs has no local copies yet that anything could depend on. */
function findReplicatedFile(state: RolloutState, file: StagedFile): ReplicatedFile | null {
  if (file.op !== 'put' || file.store !== 'pmxcfs' || file.serial === null || file.expectedHash === 'absent')
    return null
  // A node that has left the cluster no longer has a copy.
  const members = [...state.facts.values()].filter(({ host, pve }) => !state.lost.has(host) && pve?.cluster !== null)
  const copies = new Map<string, NodeLocalCopy>()
  const findCopy = (bundle?: HostConfigBundle) => bundle && findBundleFile(bundle, file.path)?.copy
  for (const { host } of members) {
    const copy = findCopy(state.target.hosts[host]) ?? findCopy(state.before[host])
    if (copy !== undefined) copies.set(host, copy)
  }
  return copies.size === 0 ? null : { file: { ...file, serial: file.serial }, copies }
}

type LocalCopyStage = Pick<FileStagingRequest, 'files' | 'copyRestoreActions'>

async function stageLocalCopies(session: Session, host: string, replicated: ReplicatedFile[]): Promise<LocalCopyStage> {
  const local = replicated.flatMap(({ file, copies }) => {
    const copy = copies.get(host)
    return copy === undefined ? [] : [{ file, copy }]
  })
  const copyPaths = local.map(({ copy }) => copy.path)
  const { paths } = await inspectFilesOnHost(host, session, copyPaths)
  const files = local.map(({ file, copy: { path, mode, owner } }): StagedFile => {
    const { expectedHash, serial } = file
    const fact = paths[path]
    if (fact?.kind !== 'file' || fact.content !== expectedHash) {
      const what = `${path} on ${host} differs from ${file.path}`
      const next = `find out why pmxcfs has not copied the file on ${host} ("journalctl -u pve-cluster" reports if the local file is newer), make the two files identical, and run again`
      throw notStartedError('shared-file-differs', `${host}:${path}`, what, next)
    }
    const hash = file.hash === '-' ? null : file.hash
    return { path, mode, owner, store: 'disk', expectedHash, op: 'copy', hash, originalPath: file.path, serial }
  })
  const actions = new Map(local.flatMap(({ copy }) => copy.acts).map((action) => [JSON.stringify(action), action]))
  return { files, copyRestoreActions: [...actions.values()] }
}
