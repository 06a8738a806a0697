/** Each warning about alerts appears, and ends when its help is followed. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { Json } from '../../../renderers/renderer.ts'
import { parseAndValidateLab } from '../../../scripts/lib/definition/definition.ts'
import { labValuesToSources } from '../../settings/lab-files.ts'
import { buildAlertLab, withCeph, withPrometheus, withTargets } from './lab.ts'

const warnings = (...patches: readonly Json[]): readonly string[] => {
  const { lab, problems } = parseAndValidateLab(labValuesToSources(buildAlertLab(...patches)), 'lab', renderers, {
    isLenient: true,
  })
  assert.ok(lab, JSON.stringify(problems))
  return problems.map(({ message, help }) => `${message}: ${help}`)
}
const hook = (url: string): Json => withTargets({ hook: { webhook: { url } } })
const outside = withTargets({ chat: { slack: {} } })
const heartbeat = withTargets({ alive: { heartbeat: {} } })
const inside = hook('https://Push.example.com./lab')
const oneNode = { 'nodes/pve2.yaml': null, 'nodes/pve3.yaml': null }
const proxy = (frontend: Json): Json => ({
  'services/haproxy.yaml': {
    hosts: ['pve1'],
    frontends: { web: frontend },
    backends: { web: { network: 'lan', port: 80, servers: { web: {} } } },
  },
})
const route = proxy({ listen: [{ network: 'lan', port: 80 }], routes: { 'push.example.com': 'web' } })
const catchAll = proxy({ listen: [{ network: 'lan', port: 443, certificate: 'web' }], backend: 'web' })
const certificate = (name: string): Json => ({
  'services/proxmox.yaml': { certificate: { pve1: 'web' } },
  'services/acme.yaml': {
    email: 'admin@attic.net',
    agreeToTerms: true,
    dns: { main: { cloudflare: {} } },
    certificates: { web: { names: [name], dns: 'main' } },
  },
})
const rule = (expr: string): Json => withPrometheus({ rules: { Own: { expr, summary: 'own' } } })
const receiver = (url = 'https://a.example/lab'): Json => withPrometheus({ alertmanager: { webhook: { url } } })
const secretUrl = withTargets({ hook: { webhook: { url: null, secretUrl: true } } })

// prettier-ignore
const rows: readonly (readonly [warning: string, lab: readonly Json[], ...fix: readonly Json[]])[] = [
  ['is on web', [hook('http://192.0.2.21/')], outside],
  ["a route of the lab's HAProxy", [inside, route, heartbeat], outside],
  ['while the lab is down', [inside, route, oneNode], heartbeat],
  ['certificate "web"', [inside, certificate('push.example.com')], outside],
  ["a name of the lab's", [inside, certificate('*.example.com'), catchAll], { 'services/haproxy.yaml': null }],
  ['a heartbeat receives no alerts', [heartbeat], outside],
  ['hook: { discord: {} }', [hook('https://a.example/api/webhooks/1/x')], withTargets({ hook: { webhook: null, discord: {} } })],
  ['secretUrl: true', [hook('https://a.example/message?token=x')], secretUrl],
  ['contain a secret', [hook('https://a.example/hooks/k3j4h5g6f7d8s9a0q1w2e3r4t5')], secretUrl],
  ['remove "alertmanager"', [receiver('https://a.example/?api_key=x')], withPrometheus({ alertmanager: null }), secretUrl],
  ['its own target', [outside, withPrometheus({ servers: ['web'] }), { 'guests/web.yaml': { debian: 12 } }], receiver(), withPrometheus({ servers: ['web'] })],
  ['the job "nas"', [outside, rule('up{job="nas"} == 0')], withPrometheus({ targets: { nas: { addresses: ['192.0.2.9:9100'] } } })],
  ['add web to "exporters"', [outside, rule('node_load1{job="node", host="web"} > 9')], withPrometheus({ exporters: ['all'] })],
  ['the host "pve9"', [outside, rule('up{host="pve9"} == 0')], rule('up{host="pve2",job!="x"} or hits{host="a.example"}')],
  ['list only nodes', [outside, withPrometheus({ exporters: ['all'], quorum: ['all'] })], withPrometheus({ quorum: ['nodes'] })],
  ['remove "quorum"', [outside, oneNode, withPrometheus({ quorum: ['nodes'] })], withPrometheus({ quorum: null })],
  ["checks Ceph's health", [withCeph, receiver(), { 'services/proxmox.yaml': { watch: false } }], outside],
]

for (const [warning, lab, ...fix] of rows)
  test(`following the help resolves the warning without causing another: ${warning}`, () => {
    const before = warnings(...lab)
    assert.match(before.join('\n'), warning)
    assert.equal(
      warnings(...lab, ...fix).filter((each) => each.includes(warning) || !before.includes(each)),
      [],
    )
  })

test('a long readable path is not a secret', () => {
  assert.equal(warnings(hook('https://a.example/api/v2/infrastructureAlertsOfTheAttic?monkey=1')), warnings())
})

test.run()
