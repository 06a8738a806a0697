import { compareStringsByCodeUnit } from './canonical.ts'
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
