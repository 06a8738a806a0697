/** A rendering cut down to some of its hosts. */
import { byCodeUnits } from './canonical.ts'
import type { Rendering } from './rendering.ts'
import { secretsOf } from './text.ts'
import { refuseUnknownHosts } from './unknown-hosts.ts'

/** The rendering of these hosts, without the contents and secrets of others; all hosts where none is named. Throws a FailureError (exit 2) for a name that is no host. */
export function onlyHosts(rendering: Rendering, names: readonly string[]): Rendering {
  if (names.length === 0) return rendering
  refuseUnknownHosts(rendering, names, '--host', 'nothing was written')
  const hosts = pick(rendering.hosts, names)
  const files = Object.values(hosts).flatMap((bundle) => bundle.parts.flatMap((part) => part.files))
  const contents = pick(
    rendering.contents,
    files.map((file) => file.content),
  )
  const secrets = Object.values(contents).flatMap((text) => secretsOf(text).map(({ secret }) => secret))
  return { ...rendering, hosts, contents, secrets: pick(rendering.secrets, secrets) }
}

function pick<T>(map: Readonly<Record<string, T>>, keys: readonly string[]): Readonly<Record<string, T>> {
  const wanted = new Set(keys)
  const entries = Object.entries(map).filter(([key]) => wanted.has(key))
  return Object.fromEntries(entries.toSorted(([a], [b]) => byCodeUnits(a, b)))
}
