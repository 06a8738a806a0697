/** Mistakes in DNS providers and in the certificate of the Proxmox VE web interface. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Json } from '../../../renderers/renderer.ts'
import { applyMergePatch, type LabValues } from '../../settings/lab-files.ts'
import { checkLabValues, renderLabValues } from '../../settings/state.ts'
import { buildLanLab } from '../../definition/base-labs.ts'

const lab: LabValues = {
  ...buildLanLab({ name: 'web', platform: 'proxmox', nodes: ['pve1', 'pve2'] }),
  'networks.yaml': { lan: { carrier: 'physical', subnets: ['192.0.2.0/24'] } },
  'services/proxmox.yaml': { version: 9, certificate: { pve1: 'web' } },
  'services/acme.yaml': {
    email: 'admin@example.com',
    agreeToTerms: true,
    certificates: { web: { names: ['pve.example.com'] } },
  },
}
const withProvider = (main: Json) => ({
  'services/acme.yaml': { certificates: { web: { dns: 'main' } }, dns: { main } },
})
const withCertificate = (certificate: Json) => ({ 'services/proxmox.yaml': { certificate } })

const mistakes: readonly (readonly [Json, string])[] = [
  [withProvider({ waitSeconds: 5 }), 'has no type'],
  [withProvider({ cloudflare: {}, rfc2136: { server: '::1', key: 'a' } }), 'has cloudflare and rfc2136'],
  [withProvider({ rfc2136: { server: '192.0.2', key: 'a' } }), '"192.0.2" is not an IP address'],
  [withProvider({ script: { file: 'dns.sh' } }), 'there is no file lab/files/dns.sh'],
  [{ ...withProvider({ script: { file: 'dns.sh' } }), 'files/dns.sh': 'true\n' }, 'no valid #! line'],
  [withCertificate('wiki'), 'has no certificate "wiki"'],
  [withCertificate({ pve3: 'web' }), 'there is no Proxmox VE node "pve3"'],
  [withCertificate('web'), 'pve1, pve2 cannot all order "web" by the HTTP challenge'],
]

for (const [patch, message] of mistakes)
  test(`the lab is refused: ${message}`, () => {
    const state = checkLabValues(applyMergePatch(lab, patch))
    assert.match(state.kind === 'broken' ? state.mistakes.join('\n') : '', message)
  })

test('only the node that orders the certificate gets the token, and only root can read it', () => {
  const { hosts } = renderLabValues(applyMergePatch(lab, withProvider({ cloudflare: {} })))
  const holders = Object.values(hosts).flatMap(({ host, parts }) =>
    parts.flatMap(({ files }) => files.filter(({ path }) => path.endsWith('.secret'))).map(({ mode }) => [host, mode]),
  )
  assert.equal(holders, [['pve1', '0600']])
})

test.run()
