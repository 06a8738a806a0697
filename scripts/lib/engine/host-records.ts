/** Updates each host's manifest outside of the steps. */
import pLimit from 'p-limit'
import { canonicalJson } from '../bundle/canonical.ts'
import type { HostConfigBundle } from '../bundle/rendering.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { isCoManagedFile, liveCoManagedFile } from '../hosts/state/shared-entries.ts'
import { isFileUpToDate, highestDeployedSerialNumbers } from '../hosts/state/assess.ts'
import type { HostFacts, LabFacts } from '../hosts/state/facts.ts'
import type { Session } from '../hosts/session.ts'
import { uploadAndStageHostFiles } from '../hosts/client/stage.ts'
import { maxConcurrentHosts, inspectHostsConcurrently } from '../hosts/state/survey.ts'
import { buildDesiredFile, type DesiredFile } from '../hosts/state/desired-file.ts'
import { pruneGenerations, recordUnchangedGeneration } from '../hosts/client/generation.ts'
import { mapValues } from '../../../renderers/shared/collections.ts'
import { formatGenerationName } from './step/job.ts'
import type { DeploymentRun } from './run.ts'
import { stageUnchangedFile, listAdoptedFilePaths } from './step/files/staged-files.ts'
import { buildDeployedRecord, type RolloutState } from './step/rollout-state.ts'
import { planUnitTracking } from './step/unit-origins.ts'
import { isDiskFull } from '../hosts/state/readiness.ts'

/**
 * Rewrites stale manifests and removes saved file versions (generations) that are no longer needed. Hosts that are up
 * to date are not touched. Returns the hosts' facts after the rollout.
 */
export async function updateHostManifests(
  { session, progress }: Pick<DeploymentRun, 'progress' | 'session'>,
  state: RolloutState,
): Promise<LabFacts> {
  const written = new Set(state.rollout.waves.flat().flatMap(({ writes }) => writes.map(({ host }) => host)))
  const all = [...state.facts.values()]
  // Without a step or a new guest, nothing has changed since the inspection. A new guest without files has nothing to
  // record.
  const isUnchanged = written.size === 0 && all.every(({ isUncreated }) => isUncreated !== true)
  const toInspect = all.flatMap(({ host, isUncreated }) => (isUncreated === true && !written.has(host) ? [] : [host]))
  const { facts } = isUnchanged ? state : await inspectHostsConcurrently(session, state.target, toInspect)
  const staleByHost = new Map(findStaleHostManifests(state, facts).map((entry) => [entry.host, entry]))
  const recordHost = async (host: string, fact: HostFacts): Promise<void> => {
    const generation = formatGenerationName(session.fence, 0, false)
    const stale = staleByHost.get(host)
    if (stale !== undefined) {
      const deployed = buildDeployedRecord(state, host, true)
      await uploadAndStageHostFiles(session, {
        host,
        generation,
        files: stale.files.map(stageUnchangedFile),
        unmanaged: listAdoptedFilePaths(stale.files),
        unitTracking: planUnitTracking(state, fact, stale.bundle),
        actions: [],
        copyRestoreActions: [],
        record: { manifest: `${canonicalJson(stale.bundle)}\n`, deployed: `${canonicalJson(deployed)}\n` },
      })
      await recordUnchangedGeneration(session, { host, generation })
      progress.recorded.add(host)
    }
    if (written.has(host) || progress.recorded.has(host)) await pruneOldGenerations(session, host, fact)
  }
  const limit = pLimit(maxConcurrentHosts)
  const wanted = [...facts].filter(([host]) => state.target.hosts[host] !== undefined)
  await mapConcurrently(wanted, ([host, fact]) => limit(recordHost, host, fact))
  return new Map(wanted.map(([host, fact]) => [host, { ...fact, manifest: state.target.hosts[host] ?? null }]))
}

/** A host whose files are up to date but not recorded as such. */
interface StaleManifest {
  readonly host: string
  readonly bundle: HostConfigBundle
  readonly files: readonly DesiredFile[]
}

/** Finds the hosts whose manifest needs an update although none of their files has to change. */
export function findStaleHostManifests(state: RolloutState, facts: LabFacts): readonly StaleManifest[] {
  const serialIds = mapValues(state.serialPaths, ({ id }) => id)
  const current = { ...state, facts, serials: highestDeployedSerialNumbers(facts, serialIds) }
  const stale: StaleManifest[] = []
  for (const [host, fact] of facts) {
    const bundle = state.target.hosts[host]
    // A newly created guest without files has nothing to record.
    if (bundle === undefined || (fact.isUncreated === true && bundle.parts.length === 0)) continue
    // The first run that finds free space there catches up.
    if (isDiskFull(fact)) continue
    const files = findUnrecordedFiles(current, fact, bundle)
    const isStale = files.length > 0 || state.staleRecords?.has(host) === true || !isHostManifestUpToDate(fact, bundle)
    if (isStale) stale.push({ host, bundle, files })
  }
  return stale
}

/** Whether the host's recorded manifest equals this bundle. */
export function isHostManifestUpToDate(facts: HostFacts, bundle: HostConfigBundle | undefined): boolean {
  if (bundle === undefined || facts.renames !== undefined) return false
  if (matchedBundles.get(facts) !== bundle && canonicalJson(facts.manifest) === canonicalJson(bundle))
    matchedBundles.set(facts, bundle)
  return matchedBundles.get(facts) === bundle
}

/** Caches the bundle that each host's manifest matched, because a run checks this several times. */
const matchedBundles = new WeakMap<HostFacts, HostConfigBundle>()

/** The bundle's files that are up to date on disk but not in the host's list of managed files. */
function findUnrecordedFiles(state: RolloutState, fact: HostFacts, bundle: HostConfigBundle): readonly DesiredFile[] {
  const unrecorded: DesiredFile[] = []
  for (const file of bundle.parts.flatMap(({ files }) => files)) {
    const managedFile = fact.managed.find(({ path }) => path === file.path)
    if (managedFile?.renderHash === file.renderHash && managedFile.intact === 'yes') continue
    // The file contents of a skipped host are not rendered.
    if (!Object.hasOwn(state.target.contents, file.content)) continue
    const kept = state.upToDateFiles[fact.host]?.find((entry) => entry.file.path === file.path)
    // A step on another node may have rewritten a file in /etc/pve since the plan decided to keep it.
    if (kept !== undefined && !isCoManagedFile(file) && isFileUpToDate(fact, kept)) {
      unrecorded.push(kept)
      continue
    }
    const live = liveCoManagedFile(state.facts, fact.host, file)
    const wanted = buildDesiredFile(state.target, file, state.secrets, state.serials, live)
    if (isFileUpToDate(fact, wanted)) unrecorded.push(wanted)
  }
  return unrecorded
}

/**
 * Keeps the saved file versions (generations) of this run and the previous run, so that the files replaced by the last
 * deployment can always be inspected.
 */
async function pruneOldGenerations(session: Session, host: string, { generations }: HostFacts): Promise<void> {
  const names = generations.map(({ name }) => name)
  const current = formatGenerationName(session.fence, 0, false)
  // A name starts with the fencing number, which identifies the run that created the generation.
  const isSameRun = (name: string, other: string) => name.slice(0, 6) === other.slice(0, 6)
  const last = names.findLast((name) => !isSameRun(name, current)) ?? current
  const keep = names.filter((name) => isSameRun(name, current) || isSameRun(name, last))
  await pruneGenerations(session, host, { keep: [...keep, current] })
}
