/** Nodes of Proxmox VE that share a file below /etc/pve, in which others write too. */
import * as assert from 'uvu/assert'
import { quiet, type Own, type Renderer } from '../../../renderers/renderer.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import type { Rendering } from '../../../scripts/lib/bundle/rendering.ts'
import { smallLab } from './small-lab.ts'

export interface Shared {
  /** Below /etc/pve. */
  readonly name: string
  readonly text: string
  readonly own?: Own
  /** What is run when it has changed. */
  readonly run?: readonly string[]
  /** What a later step runs. */
  readonly fails?: readonly string[]
}

/** Writes its text into a shared file. */
export const shared: Renderer = {
  service: 'shared',
  version: 1,
  schema: {},
  problems: () => [],
  settings: ({ services, hosts }) =>
    Object.fromEntries(Object.keys(hosts).map((host) => [host, services['shared'] ?? null])),
  parts: (_host, settings) => {
    const { name, text, own = { by: 'sections' }, run = ['true'], fails } = settings as unknown as Shared
    const file = { mode: '0640', owner: 'root:www-data', store: 'pmxcfs', from: [] } as const
    const onChange = { ...quiet, acts: [{ run }] }
    const files = [{ ...file, path: `/etc/pve/${name}`, own, text: [text], onChange }]
    const needs = { packages: {}, directories: [] }
    const part = { onRemove: quiet, needs, check: [], probe: [] } as const
    const failing = { ...quiet, acts: fails === undefined ? [] : [{ run: fails }] }
    const last = { path: '/etc/last', mode: '0644', owner: 'root:root', store: 'disk', text: ['\n'], from: [] } as const
    return [
      { ...part, id: 'shared', layer: 1, reach: 'cluster', files },
      ...(fails !== undefined
        ? [{ ...part, id: 'shared.last', layer: 5, reach: 'host', files: [{ ...last, onChange: failing }] } as const]
        : []),
    ]
  },
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
}

/** Null: without the service. */
export function rendering(wanted: Shared | null, hosts: readonly string[] = ['n1', 'n2']): Rendering {
  const lab = smallLab(hosts)
  const nodes = Object.entries(lab.hosts).map(([name, host]) => [name, { ...host, platform: 'proxmox' as const }])
  const services = wanted === null ? {} : { shared: JSON.parse(JSON.stringify(wanted)) }
  const made = renderLab({ ...lab, hosts: Object.fromEntries(nodes), services }, [shared], {})
  assert.equal(made.findings, [])
  return made.rendering
}
