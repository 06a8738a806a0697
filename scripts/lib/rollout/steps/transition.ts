/** How one service gets from its settings on one side to those on the other. */
import type { Json, PerHost, Renderer, Transition } from '../../../../renderers/renderer.ts'
import { sortedEntries } from '../../bundle/canonical.ts'
import type { Rendering } from '../../bundle/rendering.ts'
import { changedSecrets } from './shared-secret.ts'

/** unlike: settings do not tell what differs, `because` of what a sentence can begin with; files' own effects, one host at a time. */
export type Way = Transition | { readonly kind: 'unlike'; readonly because: string }

/** A service whose renderer is gone, or of another version than either side, is left to what its files say of themselves. Lost hosts have no part in it. */
export function transitionOf(
  before: Rendering,
  after: Rendering,
  service: string,
  renderers: readonly Renderer[],
  lost: readonly string[],
): Way {
  const renderer = renderers.find((candidate) => candidate.service === service)
  if (renderer === undefined) return { kind: 'rolling' }
  const old = settingsOf(before, service, lost)
  const young = settingsOf(after, service, lost)
  const versions = [...old.versions, ...young.versions]
  if (versions.some((version) => version !== renderer.version))
    return { kind: 'unlike', because: `${service} was rendered by another version of quorate` }
  const found = foundOn(before, after, service)
  const way = renderer.transition(old.settings, young.settings, changedSecrets(before, after, service), found)
  if (found.size === 0 || way.kind !== 'rolling') return way
  return { kind: 'unlike', because: `${service} has files as they were found` }
}

/** Hosts that have a file of the service as it was found there, on either side, and another one on the other. */
function foundOn(before: Rendering, after: Rendering, service: string): ReadonlySet<string> {
  const filesOf = (rendering: Rendering, host: string) =>
    (rendering.hosts[host]?.parts ?? []).filter((part) => part.service === service).flatMap(({ files }) => files)
  const isOther = (host: string) => {
    const [old, young] = [filesOf(before, host), filesOf(after, host)]
    if (![...old, ...young].some(({ asFound }) => asFound === true)) return false
    return young.some(({ path, content, asFound }) => {
      const was = old.find((file) => file.path === path)
      return was !== undefined && was.content !== content && (asFound ?? was.asFound) === true
    })
  }
  return new Set(Object.keys(after.hosts).filter(isOther))
}

function settingsOf(rendering: Rendering, service: string, lost: readonly string[]) {
  const told = sortedEntries(rendering.hosts).flatMap(([host, bundle]) =>
    !lost.includes(host) && Object.hasOwn(bundle.services, service) ? [{ host, ...bundle.services[service] }] : [],
  ) as readonly { readonly host: string; readonly version: number; readonly settings: Json }[]
  const settings: PerHost<Json> = Object.fromEntries(told.map((each) => [each.host, each.settings]))
  return { settings, versions: new Set(told.map((each) => each.version)) }
}
