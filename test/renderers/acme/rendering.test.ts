/** What a lab with ACME certificates renders and plans. Nothing here starts a client. */
import { createHash, createPublicKey } from 'node:crypto'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { AcmeSettings } from '../../../renderers/acme/settings.ts'
import { renderers } from '../../../renderers/index.ts'
import type { Json } from '../../../renderers/renderer.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import { formatWithPlaceholders } from '../../../scripts/lib/bundle/text.ts'
import { createFakeSecrets } from '../../../scripts/lib/secrets/fake-secrets.ts'
import { planRollout } from '../../../scripts/lib/rollout/plan.ts'
import { assertContract } from '../../contracts/contract.ts'
import type { LabValues } from '../../settings/lab-files.ts'
import { checkLabValues, renderLabValues, requireValidLabState } from '../../settings/state.ts'
import { planEdit } from '../../review/everyday-lab.ts'
import { buildWikiLab } from './wiki-lab.ts'

const withAcme = (hosts: number, acme: Json) => buildWikiLab(hosts, { 'services/acme.yaml': acme })
const withFrontends = (frontends: Json) => buildWikiLab(1, { 'services/haproxy.yaml': { frontends } })

function acmeSettings(lab: LabValues): readonly AcmeSettings[] {
  const bundles = Object.values(renderLabValues(lab).hosts)
  return bundles.flatMap(({ services }) => (services['acme']?.settings as AcmeSettings | undefined) ?? [])
}

function haproxyConfig(lab: LabValues): string {
  const { hosts, contents } = renderLabValues(lab)
  const file = hosts['n1']?.parts.flatMap(({ files }) => files).find(({ path }) => path.endsWith('/haproxy.cfg'))
  return formatWithPlaceholders(contents[file?.content ?? ''] ?? [])
}

function describeFindings(lab: LabValues): string {
  const state = checkLabValues(lab)
  return state.kind === 'broken' ? `error: ${state.mistakes.join('\n')}` : state.warnings.join('\n')
}

test('only the hosts that order certificates get the account key, and only root can read it', () => {
  const rendering = renderLabValues(buildWikiLab(2))
  assertContract('rendering', rendering)
  const holders = Object.values(rendering.hosts).flatMap(({ host, parts }) =>
    parts
      .flatMap(({ files }) => files)
      .filter(({ content }) => formatWithPlaceholders(rendering.contents[content] ?? []).includes('(private)'))
      .map(({ path, mode }) => `${host} ${path} ${mode}`),
  )
  assert.equal(holders, ['n1 /etc/quorate/acme/account.pem 0600', 'n2 /etc/quorate/acme/account.pem 0600'])
  assert.equal(Object.keys(rendering.secrets), ['acme.account'])
})

test('the thumbprint is computed from the public key', () => {
  const secrets = createFakeSecrets()
  const { e, n } = createPublicKey(secrets.value('key', 'rsa-key-pair', 'public')).export({ format: 'jwk' })
  const expected = createHash('sha256').update(`{"e":"${e}","kty":"RSA","n":"${n}"}`).digest('base64url')
  assert.is(secrets.value('key', 'rsa-key-pair', 'thumbprint'), expected)
})

test('hosts renew at different times, and together stay below five failed validations an hour', () => {
  for (const hosts of [1, 2, 3, 4]) {
    const all = acmeSettings(buildWikiLab(hosts))
    assert.is(new Set(all.map(({ minute }) => minute)).size, hosts)
    assert.is(new Set(all.map(({ renewAtPercent }) => renewAtPercent)).size, hosts)
    const failures = all.reduce((sum, { certificates }) => sum + (certificates[0]?.failuresPerHour ?? 0), 0)
    assert.ok(failures >= hosts && failures < 5, `${hosts} hosts may fail ${failures} times`)
  }
})

test('check counts the ordering hosts against the limit of five identical certificates per week', () => {
  assert.is(describeFindings(buildWikiLab(4)), '')
  assert.match(describeFindings(buildWikiLab(5)), /^5 hosts .* leaves none for a reinstalled host/)
  assert.match(describeFindings(buildWikiLab(6)), /^error: .*6 hosts each order the certificate "wiki", but/)
  assert.is(describeFindings(withAcme(6, { directory: 'staging' })), '')
  assert.match(describeFindings(withAcme(6, { directory: 'https://ca.example.com/' })), /^6 hosts .* allows more$/)
})

test("the directory is Let's Encrypt unless the lab names another", () => {
  const directories = [{}, { directory: 'staging' }].map((acme) => acmeSettings(withAcme(1, acme))[0]?.directory)
  assert.equal(directories, [
    'https://acme-v02.api.letsencrypt.org/directory',
    'https://acme-staging-v02.api.letsencrypt.org/directory',
  ])
})

test('without a frontend on port 80, HAProxy gets one, with its flow', () => {
  const lab = buildWikiLab(1)
  assert.match(haproxyConfig(lab), /^frontend quorate\.acme\n {4}mode http\n {4}bind 192\.0\.2\.11:80 /m)
  const flow = requireValidLabState(lab).lab.flows?.find(({ title }) => title === 'haproxy quorate.acme')
  assert.equal([flow?.from, flow?.traffic], [null, [{ protocol: 'tcp', ports: [80] }]])
})

test("the lab's own frontend on port 80 answers the challenge before it redirects", () => {
  const config = haproxyConfig(withFrontends({ plain: { listen: [{ network: 'lan', port: 80 }], redirect: 'https' } }))
  assert.not.match(config, 'quorate.acme')
  assert.match(config, /^frontend plain\n(?: .*\n)*.* if acme_name acme_path\n {4}http-request redirect/m)
})

test('the account key changes one host at a time', () => {
  const { lab } = requireValidLabState(buildWikiLab(3))
  const render = (fingerprint: string) => renderLab(lab, renderers, { 'acme.account': fingerprint }).rendering
  const [before, after] = [render('old'), render('new')]
  const options = { last: [], lost: [], acceptOutage: [] }
  assert.is(planRollout(before, after, listRenderedFileChanges(before, after), renderers, options).kind, 'rollout')
})

test('a review names the hosts that will order a certificate', () => {
  const details = (from: LabValues, to: LabValues) => planEdit(from, to).effects.map(({ detail }) => detail)
  assert.match(details(buildWikiLab(2), buildWikiLab(3)).join(), /a certificate for wiki\.example\.com .* on n3\./)
  assert.equal(details(buildWikiLab(2), withAcme(2, { email: 'other@example.com' })), [])
})

test.run()
