/** A rendering whose steps fail after they were activated. */
import type { Probe } from '../../../renderers/renderer.ts'
import type { Rendering } from '../../../scripts/lib/bundle/rendering.ts'

const failing: Probe = { title: 'a probe that always fails', run: ['false'], exit: [0], withinSeconds: 0 }

/** `name`: a service, or one part. */
export function withFailingProbe(rendering: Rendering, name: string): Rendering {
  const hosts = Object.entries(rendering.hosts).map(([host, bundle]) => {
    const parts = bundle.parts.map((part) =>
      part.service === name || part.id === name ? { ...part, probe: [...part.probe, failing] } : part,
    )
    return [host, { ...bundle, parts }] as const
  })
  return { ...rendering, hosts: Object.fromEntries(hosts) }
}
