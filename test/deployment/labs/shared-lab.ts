/** Proxmox VE nodes that share a file below /etc/pve, which other programs also write to. */
import * as assert from 'uvu/assert'
import { noEffect, type EntryOwnership, type Renderer } from '../../../renderers/renderer.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { buildBareLab } from './small-lab.ts'

export interface SharedFileSettings {
  /** The path relative to /etc/pve. */
  readonly name: string
  readonly text: string
  readonly own?: EntryOwnership
  /** The command to run when the file has changed. */
  readonly run?: readonly string[]
  /** A command for a later step to run. */
  readonly fails?: readonly string[]
}

/** Writes the configured text to a shared file. */
export const sharedFileRenderer: Renderer = {
  service: 'shared',
  version: 1,
  schema: {},
  problems: () => [],
  settings: ({ services, hosts }) =>
    Object.fromEntries(Object.keys(hosts).map((host) => [host, services['shared'] ?? null])),
  parts: (_host, settings) => {
    const { name, text, own = { by: 'sections' }, run = ['true'], fails } = settings as unknown as SharedFileSettings
    const file = { mode: '0640', owner: 'root:www-data', store: 'pmxcfs', from: [] } as const
    const onChange = { ...noEffect, acts: [{ run }] }
    const files = [{ ...file, path: `/etc/pve/${name}`, own, text: [text], onChange }]
    const needs = { packages: {}, directories: [] }
    const part = { onRemove: noEffect, needs, check: [], probe: [] } as const
    const failing = { ...noEffect, acts: fails === undefined ? [] : [{ run: fails }] }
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

/** Null renders the lab without the service. */
export function renderSharedFileLab(
  sharedFile: SharedFileSettings | null,
  hosts: readonly string[] = ['n1', 'n2'],
): LabRendering {
  const lab = buildBareLab(hosts)
  const nodes = Object.entries(lab.hosts).map(([name, host]) => [name, { ...host, platform: 'proxmox' as const }])
  const services = sharedFile === null ? {} : { shared: JSON.parse(JSON.stringify(sharedFile)) }
  const result = renderLab({ ...lab, hosts: Object.fromEntries(nodes), services }, [sharedFileRenderer], {})
  assert.equal(result.findings, [])
  return result.rendering
}
