/** Nodes that run HAProxy with a certificate from ACME. */
import type { Json } from '../../../renderers/renderer.ts'
import { applyMergePatch, type LabValues } from '../../settings/lab-files.ts'

/** `patch` is a JSON merge patch by file. The node "spare" runs no HAProxy. */
export function buildWikiLab(count: number, patch: Json = {}): LabValues {
  const hosts = Array.from({ length: count }, (_, index) => `n${index + 1}`)
  const nodes = [...hosts, 'spare'].map((name, index) => {
    const lan = { port: 'eno1', address: `192.0.2.${11 + index}`, gateway: '192.0.2.1' }
    return [`nodes/${name}.yaml`, { id: index + 1, addresses: { lan } }] as const
  })
  const lab: LabValues = {
    'lab.yaml': { name: 'wiki', platform: 'debian', debian: 13, management: { network: 'lan' } },
    'networks.yaml': { lan: { carrier: 'physical', subnets: ['192.0.2.0/24'] } },
    ...Object.fromEntries(nodes),
    'services/haproxy.yaml': {
      hosts,
      frontends: { web: { listen: [{ network: 'lan', port: 443, certificate: 'wiki' }], backend: 'wiki' } },
      backends: { wiki: { network: 'lan', port: 8080, servers: { spare: {} } } },
    },
    'services/acme.yaml': {
      email: 'admin@example.com',
      agreeToTerms: true,
      certificates: { wiki: { names: ['wiki.example.com'] } },
    },
  }
  return applyMergePatch(lab, patch)
}
