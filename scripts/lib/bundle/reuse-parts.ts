/** Reuses rendered parts when two labs are compared, because most of their settings are the same. */
import type { Json, Lab, Renderer } from '../../../renderers/renderer.ts'
import type { RenderedSecretMetadata, ServicePartManifest, LabRendering } from './rendering.ts'

/** A lab and its rendering, which must have been produced by the same renderers and without errors. */
export interface LabWithRendering {
  readonly lab: Lab
  readonly rendering: LabRendering
}

/** One service on one host. */
export interface ServiceInstanceOnHost {
  readonly renderer: Renderer
  readonly settings: Json
  /** Parts that were already rendered for the same settings, or null if there are none to reuse. */
  readonly reusedParts: readonly ServicePartManifest[] | null
}

/**
 * Returns a function that reuses a service's rendered parts if its settings are unchanged. Nothing is reused if either
 * lab has imported files in as-found/, or if a secret has changed. In those cases, equal settings can give different
 * files.
 */
export function createRenderedServicePartCache(
  before: LabWithRendering | undefined,
  { asFound }: Lab,
  fingerprints: Readonly<Record<string, string>>,
): (host: string, service: ServiceInstanceOnHost) => ServiceInstanceOnHost {
  if (before === undefined || asFound !== undefined || before.lab.asFound !== undefined)
    return (_host, current) => current
  const { hosts, secrets } = before.rendering
  const isUnchanged = ([id, { madeOn, fingerprint }]: readonly [string, RenderedSecretMetadata]) =>
    madeOn !== undefined || fingerprint === (Object.hasOwn(fingerprints, id) ? fingerprints[id] : 'unset')
  if (!Object.entries(secrets).every(isUnchanged)) return (_host, current) => current
  return (host, current) => {
    const bundle = Object.hasOwn(hosts, host) ? hosts[host] : undefined
    const { service } = current.renderer
    const previous = bundle?.services[service]
    if (bundle === undefined || previous === undefined || !isEqual(previous.settings, current.settings)) return current
    return {
      ...current,
      settings: previous.settings,
      reusedParts: bundle.parts.filter((part) => part.service === service),
    }
  }
}

/** Deep equality for JSON values whose keys are sorted. */
function isEqual(one: unknown, other: unknown): boolean {
  if (one === other) return true
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false
  if (Array.isArray(one) !== Array.isArray(other)) return false
  const [keys, otherKeys] = [Object.keys(one), Object.keys(other)]
  return (
    keys.length === otherKeys.length &&
    keys.every((key, at) => key === otherKeys[at] && isEqual((one as Members)[key], (other as Members)[key]))
  )
}

type Members = Readonly<Record<string, unknown>>
