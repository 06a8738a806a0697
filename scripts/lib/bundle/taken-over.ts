/** A lab that is compared with another one has mostly the same settings: what comes of those is taken over, and not rendered again. */
import type { Group, Json, Lab, Renderer } from '../../../renderers/renderer.ts'
import type { DeclaredSecret, PartManifest, Rendering } from './rendering.ts'

/** A lab and what it was rendered to, by the same renderers and without an error. */
export interface RenderedLab {
  readonly lab: Lab
  readonly rendering: Rendering
}

/** One service on one host. */
export interface HostService {
  readonly renderer: Renderer
  readonly settings: Json
  /** Its parts where they are taken over; null where they have to be rendered. */
  readonly known: readonly PartManifest[] | null
}

/** Equal settings have equal files, but for files that were found on hosts, and for secrets that have another value. */
export function takenOver(
  before: RenderedLab | undefined,
  { asFound }: Lab,
  fingerprints: Readonly<Record<string, string>>,
): (host: string, service: HostService) => HostService {
  if (before === undefined || asFound !== undefined || before.lab.asFound !== undefined) return (_host, own) => own
  const { hosts, secrets } = before.rendering
  const isSame = ([id, { madeOn, fingerprint }]: readonly [string, DeclaredSecret]) =>
    madeOn !== undefined || fingerprint === (Object.hasOwn(fingerprints, id) ? fingerprints[id] : 'unset')
  if (!Object.entries(secrets).every(isSame)) return (_host, own) => own
  return (host, own) => {
    const bundle = Object.hasOwn(hosts, host) ? hosts[host] : undefined
    const { service } = own.renderer
    const was = bundle?.services[service]
    if (bundle === undefined || was === undefined || !isEqual(was.settings, own.settings)) return own
    return { ...own, settings: was.settings, known: bundle.parts.filter((part) => part.service === service) }
  }
}

/** The same groups; those that the other lab has too are kept in memory once. */
export function sharedGroups(before: RenderedLab | undefined, groups: readonly Group[]): readonly Group[] {
  const bundles = Object.values(before?.rendering.hosts ?? {})
  const known = new Map(bundles.flatMap((bundle) => bundle.groups.map((group) => [group.id, group] as const)))
  return groups.map((group) => (isEqual(known.get(group.id), group) ? known.get(group.id)! : group))
}

/** Of JSON whose maps have their keys in order. */
function isEqual(one: unknown, other: unknown): boolean {
  if (one === other) return true
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false
  if (Array.isArray(one) !== Array.isArray(other)) return false
  const [mine, theirs] = [Object.entries(one as Members), Object.entries(other as Members)]
  return (
    mine.length === theirs.length &&
    mine.every(([key, value], at) => key === theirs[at]![0] && isEqual(value, theirs[at]![1]))
  )
}

type Members = Readonly<Record<string, unknown>>
