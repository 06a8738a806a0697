/** The small lab with a tinc VPN between its hosts. */
import type { Json, Lab } from '../../../renderers/renderer.ts'
import { tinc } from '../../../renderers/tinc/index.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { buildSmallLab } from './small-lab.ts'

/**
 * `fingerprints` is keyed by secret. `network` has the VPN's settings in lab/services/tinc.yaml, other than its port.
 */
export function renderMeshLab(
  hosts: readonly string[],
  fingerprints: Readonly<Record<string, string>>,
  network: Readonly<Record<string, Json>> = {},
): LabRendering {
  const plain = buildSmallLab(hosts)
  const meshAddress = (index: number) => `10.9.0.${index + 1}`
  const entries = Object.values(plain.hosts).map((host, index) => {
    const mesh = { addresses: [{ ip: meshAddress(index), prefix: 24, family: 4 as const }] }
    return [host.name, { ...host, addresses: { ...host.addresses, mesh } }] as const
  })
  const [physical] = Object.values(plain.networks)
  if (physical === undefined) throw new Error('the small lab has no network')
  const lab = {
    ...plain,
    networks: {
      ...plain.networks,
      mesh: { ...physical, name: 'mesh', carrier: 'tinc', interface: 'mesh', bridge: null, subnets: ['10.9.0.0/24'] },
    },
    hosts: Object.fromEntries(entries),
    services: { tinc: { over: 'public', networks: { mesh: { port: 655, ...network } } } },
  } as unknown as Lab
  return renderLab(lab, [tinc], fingerprints).rendering
}
