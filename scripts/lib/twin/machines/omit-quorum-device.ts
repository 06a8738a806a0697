/** Adapts a rendering for a rehearsal, which has no quorum device and must never contact the real one. Pure. */
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import type { Json, PerHost, Renderer } from '../../../../renderers/renderer.ts'
import { createRenderedFileContentStore } from '../../bundle/content-store.ts'

/** Renders the cluster service again without its quorum device. Other renderings are returned unchanged. */
export function omitQuorumDevice(rendering: LabRendering, renderers: readonly Renderer[]): LabRendering {
  const { quorumDevice: _, ...rest } = rendering
  return renderers.reduce(renderWithoutDevice, rest)
}

function renderWithoutDevice(rendering: LabRendering, renderer: Renderer): LabRendering {
  const { service, version } = renderer
  const settings: PerHost<Json> = Object.fromEntries(
    Object.values(rendering.hosts).flatMap(({ host, services }) => {
      const old = services[service]
      const next = old?.version === version ? renderer.withoutQuorumDevice?.(old.settings) : null
      return next === null || next === undefined ? [] : [[host, next]]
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
