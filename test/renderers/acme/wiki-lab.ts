/** Nodes that run HAProxy with a certificate from ACME. */
import type { Json } from '../../../renderers/renderer.ts'
import type { LabValues } from '../../settings/lab-files.ts'
import { buildLanLab } from '../../definition/base-labs.ts'

/** `patch` is a JSON merge patch by file. The node "spare" runs no HAProxy. */
export function buildWikiLab(count: number, patch: Json = {}): LabValues {
  const hosts = Array.from({ length: count }, (_, index) => `n${index + 1}`)
  const services = {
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
  const nodes = [...hosts, 'spare']
  return buildLanLab({ name: 'wiki', platform: 'debian', nodes, gateway: '192.0.2.1' }, services, patch)
}
