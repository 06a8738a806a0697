import { compareStringsByCodeUnit } from '../../../renderers/shared/collections.ts'
import type { LabRendering } from './rendering.ts'
import { listSecretPlaceholders } from './text.ts'
import { refuseUnknownHostNames } from './unknown-hosts.ts'

/**
 * Reduces a rendering to the named hosts and their contents and secrets. Keeps all hosts if `names` is empty. Throws a
 * FailureError (exit 2) for an unknown host name.
 */
export function restrictRenderingToHosts(rendering: LabRendering, names: readonly string[]): LabRendering {
  if (names.length === 0) return rendering
  refuseUnknownHostNames(rendering, names, '--host', 'nothing was written')
  const hosts = pick(rendering.hosts, names)
  const files = Object.values(hosts).flatMap((bundle) => bundle.parts.flatMap((part) => part.files))
  const contents = pick(
    rendering.contents,
    files.map((file) => file.content),
  )
  const secrets = Object.values(contents).flatMap((text) => listSecretPlaceholders(text).map(({ secret }) => secret))
  return { ...rendering, hosts, contents, secrets: pick(rendering.secrets, secrets) }
}

function pick<T>(map: Readonly<Record<string, T>>, keys: readonly string[]): Readonly<Record<string, T>> {
  const wanted = new Set(keys)
  const entries = Object.entries(map).filter(([key]) => wanted.has(key))
  return Object.fromEntries(entries.toSorted(([a], [b]) => compareStringsByCodeUnit(a, b)))
}

/**
 * Returns these hosts, sorted, except guests with `os: other`:
 * - the hosts that get files
 * - the hosts in `previouslyManaged`, which may still have files
 * - all nodes, because they store the deployment lock
 */
export function hostsToInspect(target: LabRendering, previouslyManaged: readonly string[] = []): readonly string[] {
  const previous = new Set(previouslyManaged)
  return Object.values(target.hosts)
    .filter(({ host, kind, parts, way }) => {
      const isRelevant = kind === 'node' || parts.length > 0 || previous.has(host)
      return way.noLogin !== true && way.addresses.length > 0 && isRelevant
    })
    .map(({ host }) => host)
    .toSorted()
}
