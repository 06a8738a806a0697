/** What a rollout has put its own files over: bytes that were somebody else's. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { Bundle } from '../../bundle/rendering.ts'
import type { Step } from '../../rollout/rollout.ts'
import { isSharedFile } from './shared-entries.ts'
import { driftOf, isForeign } from './assess.ts'
import { sharing } from './stores.ts'
import { fileIn } from './file-in.ts'
import type { Facts } from './facts.ts'

/**
 * Files of these steps that were adopted, or that somebody had edited since they were deployed: "host:path", sorted.
 * `facts`: what the hosts said before the rollout. `target`: what it was to bring them.
 */
export function notOurs(
  facts: ReadonlyMap<string, Facts>,
  target: PerHost<Bundle>,
  steps: readonly Step[],
): readonly string[] {
  const drifted = new Set(driftOf(facts).map(({ host, path }) => `${host}:${path}`))
  const changes = steps.flatMap(({ writes }) => writes.flatMap((write) => write.changes))
  return changes
    .filter(({ host, path }) => drifted.has(`${host}:${path}`) || isAdopted(facts, target[host], host, path))
    .map(({ host, path }) => `${host}:${path}`)
    .toSorted()
}

/** What all nodes share is ours where one of them knows it. */
function isAdopted(facts: ReadonlyMap<string, Facts>, bundle: Bundle | undefined, host: string, path: string): boolean {
  const file = bundle === undefined ? null : fileIn(bundle, path)
  if (file !== null && isSharedFile(file)) return isForeign(facts, file, host)
  const there = facts.get(host)?.paths[path]?.kind ?? 'absent'
  const known = sharing(facts, host).flatMap((fact) =>
    fact.managed.filter(({ store }) => fact.host === host || store === 'pmxcfs'),
  )
  return there !== 'absent' && !known.some((each) => each.path === path)
}
