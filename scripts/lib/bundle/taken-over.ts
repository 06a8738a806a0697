/** A lab that is compared with another one has mostly the same settings: what comes of those is taken over, and not rendered again. */
import type { Json, Lab, Renderer } from '../../../renderers/renderer.ts'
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

/** Of JSON whose maps have their keys in order. */
function isEqual(one: unknown, other: unknown): boolean {
  if (one === other) return true
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false
  if (Array.isArray(one) !== Array.isArray(other)) return false
  const [mine, theirs] = [Object.keys(one), Object.keys(other)]
  return (
    mine.length === theirs.length &&
    mine.every((key, at) => key === theirs[at] && isEqual((one as Members)[key], (other as Members)[key]))
  )
}

type Members = Readonly<Record<string, unknown>>
