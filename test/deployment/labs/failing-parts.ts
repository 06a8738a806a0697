/** Makes the steps of a rendering fail after activation. */
import type { Probe } from '../../../renderers/renderer.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'

const failingProbe: Probe = { title: 'a probe that always fails', run: ['false'], exit: [0], withinSeconds: 0 }

/** `name` is a service or a single part. */
export function withFailingProbe(rendering: LabRendering, name: string): LabRendering {
  const hosts = Object.entries(rendering.hosts).map(([host, bundle]) => {
    const parts = bundle.parts.map((part) =>
      part.service === name || part.id === name ? { ...part, probe: [...part.probe, failingProbe] } : part,
    )
    return [host, { ...bundle, parts }] as const
  })
  return { ...rendering, hosts: Object.fromEntries(hosts) }
}
