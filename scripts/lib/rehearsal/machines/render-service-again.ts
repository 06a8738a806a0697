/** Renders one service of a rendering again with other settings. Pure. */
import type { Json, PerHost, Renderer } from '../../../../renderers/renderer.ts'
import { createRenderedFileContentStore } from '../../bundle/content-store.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'

/** `change` returns a host's new settings, or null to keep them. Settings of another renderer version are kept. */
export function renderServiceAgain(
  rendering: LabRendering,
  renderer: Renderer,
  change: (settings: Json) => Json | null,
): LabRendering {
  const { service, version } = renderer
  const settings: PerHost<Json> = Object.fromEntries(
    Object.values(rendering.hosts).flatMap(({ host, services }) => {
      const old = services[service]
      const next = old?.version === version ? change(old.settings) : null
      return next === null ? [] : [[host, next]]
    }),
  )
  if (Object.keys(settings).length === 0) return rendering
  const store = createRenderedFileContentStore({})
  const groups = renderer.groups(settings)
  const adapt = (bundle: HostConfigBundle): HostConfigBundle => {
    const own = settings[bundle.host]
    if (own === undefined) return bundle
    const parts = renderer.parts(bundle.host, own).map((part) => store.add({ ...part, service }))
    return {
      ...bundle,
      services: { ...bundle.services, [service]: { version, settings: own } },
      parts: bundle.parts.flatMap((old) => (old.service === service ? parts.filter(({ id }) => id === old.id) : old)),
      groups: bundle.groups.map((old) => groups.find(({ id }) => id === old.id) ?? old),
    }
  }
  const hosts = Object.fromEntries(Object.entries(rendering.hosts).map(([host, bundle]) => [host, adapt(bundle)]))
  return { ...rendering, hosts, contents: { ...rendering.contents, ...store.all().contents } }
}
