/** Finds the files in which a rollout overwrote content that quorate had not written. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type { Step } from '../../rollout/rollout.ts'
import { isCoManagedFile } from './shared-entries.ts'
import { findDriftedFiles, wouldOverwriteUnmanagedFile } from './assess.ts'
import { hostsSharingPmxcfs } from './pmxcfs-sharing.ts'
import { findBundleFileByPath } from './bundle-lookup.ts'
import type { LabFacts } from './facts.ts'

/**
 * Returns the files of these steps that were adopted or had been edited by hand, as sorted "host:path". `facts` is the
 * hosts' state before the rollout, and `target` the desired state.
 */
export function overwrittenUnmanagedFiles(
  facts: LabFacts,
  target: PerHost<HostConfigBundle>,
  steps: readonly Step[],
): readonly string[] {
  const drifted = new Set(findDriftedFiles(facts).map(({ host, path }) => `${host}:${path}`))
  const changes = steps.flatMap(({ writes }) => writes.flatMap((write) => write.changes))
  return changes
    .filter(({ stays }) => stays !== true)
    .filter(({ host, path }) => drifted.has(`${host}:${path}`) || isAdopted(facts, target[host], host, path))
    .map(({ host, path }) => `${host}:${path}`)
    .toSorted()
}

/** A file on pmxcfs is managed if any node that shares it has it on record. */
function isAdopted(facts: LabFacts, bundle: HostConfigBundle | undefined, host: string, path: string): boolean {
  const file = bundle === undefined ? null : findBundleFileByPath(bundle, path)
  if (file !== null && isCoManagedFile(file)) return wouldOverwriteUnmanagedFile(facts, file, host)
  const pathKind = facts.get(host)?.paths[path]?.kind ?? 'absent'
  const managed = hostsSharingPmxcfs(facts, host).flatMap((fact) =>
    fact.managed.filter(({ store }) => fact.host === host || store === 'pmxcfs'),
  )
  return pathKind !== 'absent' && !managed.some((record) => record.path === path)
}
