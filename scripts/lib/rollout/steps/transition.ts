/** Determines how a service moves from its old settings to its new ones. */
import type { Json, PerHost, Renderer, RolloutTransition } from '../../../../renderers/renderer.ts'
import { sortedEntries } from '../../bundle/canonical.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import { changedSecretIds } from './shared-secret.ts'

/**
 * "unlike" means that the settings do not show what differs, so the files' own effects apply, one host at a time.
 * `because` is a clause that can start a sentence.
 */
export type PlannedTransition = RolloutTransition | { readonly kind: 'unlike'; readonly because: string }

/**
 * Falls back to the files' own effects if the service's renderer no longer exists or its version differs from either
 * side's. Lost hosts are ignored.
 */
export function resolveServiceTransition(
  before: Rendering,
  after: Rendering,
  service: string,
  renderers: readonly Renderer[],
  lost: readonly string[],
): PlannedTransition {
  const renderer = renderers.find((candidate) => candidate.service === service)
  if (renderer === undefined) return { kind: 'rolling' }
  const old = serviceSettings(before, service, lost)
  const next = serviceSettings(after, service, lost)
  const versions = [...old.versions, ...next.versions]
  if (versions.some((version) => version !== renderer.version))
    return { kind: 'unlike', because: `${service} was rendered by another version of quorate` }
  const found = hostsWithAsFoundChanges(before, after, service)
  const transition = renderer.transition(old.settings, next.settings, changedSecretIds(before, after, service), found)
  if (found.size === 0 || transition.kind !== 'rolling') return transition
  return { kind: 'unlike', because: `${service} has as-found files` }
}

/** The hosts on which a file of the service changes and is kept as found on one of the two sides. */
function hostsWithAsFoundChanges(before: Rendering, after: Rendering, service: string): ReadonlySet<string> {
  const serviceFiles = (rendering: Rendering, host: string) =>
    (rendering.hosts[host]?.parts ?? []).filter((part) => part.service === service).flatMap(({ files }) => files)
  const hasAsFoundChange = (host: string) => {
    const [old, next] = [serviceFiles(before, host), serviceFiles(after, host)]
    if (![...old, ...next].some(({ asFound }) => asFound === true)) return false
    return next.some(({ path, content, asFound }) => {
      const previous = old.find((file) => file.path === path)
      return previous !== undefined && previous.content !== content && (asFound ?? previous.asFound) === true
    })
  }
  return new Set(Object.keys(after.hosts).filter(hasAsFoundChange))
}

function serviceSettings(rendering: Rendering, service: string, lost: readonly string[]) {
  const entries = sortedEntries(rendering.hosts).flatMap(([host, bundle]) =>
    !lost.includes(host) && Object.hasOwn(bundle.services, service) ? [{ host, ...bundle.services[service] }] : [],
  ) as readonly { readonly host: string; readonly version: number; readonly settings: Json }[]
  const settings: PerHost<Json> = Object.fromEntries(entries.map((entry) => [entry.host, entry.settings]))
  return { settings, versions: new Set(entries.map((entry) => entry.version)) }
}
