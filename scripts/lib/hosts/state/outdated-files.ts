/** Finds outdated files from the hosts' own records, for cases in which no rollout was planned. */
import { listRenderedFileChanges } from '../../bundle/compare.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { findDriftedFiles } from './assess.ts'
import type { HostFacts, LabFacts } from './facts.ts'

/** A file that differs from the lab. `service` is null if no service owns it any more. */
export interface OutdatedFile {
  readonly host: string
  readonly path: string
  readonly service: string | null
}

/** Returns the files that have to be added, changed or removed, and those that were edited on the host. */
export function findOutdatedFiles(facts: LabFacts, target: LabRendering): readonly OutdatedFile[] {
  const deployed = Object.fromEntries(
    [...facts].flatMap(([host, { manifest }]) => (manifest ? [[host, manifest]] : [])),
  )
  // A rendering does not know which key a host generated, so a different key alone does not count as a change.
  const changes = listRenderedFileChanges({ hosts: deployed }, target).filter(({ before, after }) => before !== after)
  const changed = new Set(changes.map(({ host, path }) => `${host}:${path}`))
  const edited = findDriftedFiles(facts).filter(({ host, path }) => !changed.has(`${host}:${path}`))
  const owningService = (host: string, path: string) =>
    target.hosts[host]?.parts.find(({ files }) => files.some((file) => file.path === path))?.service ?? null
  return [...changes, ...edited.map(({ host, path }) => ({ host, path, service: owningService(host, path) }))]
}

/** Returns null if the host is up to date. `outdated` lists that host's files. */
export function describeOutdatedHost({ manifest }: HostFacts, outdated: readonly OutdatedFile[]): string | null {
  const [first, ...more] = outdated
  if (first === undefined) return null
  if (manifest === null) return 'not deployed yet'
  return `not up to date: ${more.length === 0 ? first.path : `${outdated.length} files`}`
}
