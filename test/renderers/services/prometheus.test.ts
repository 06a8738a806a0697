/** Tests what is monitored, where alerts are sent, and that lab values cannot inject configuration. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { findPromqlError } from '../../../renderers/prometheus/promql-check.ts'
import { prometheus } from '../../../renderers/prometheus/index.ts'
import type { Json, Lab } from '../../../renderers/renderer.ts'
import { withLabValue } from '../with-lab-value.ts'
import { withFilledFiles } from '../filled-files.ts'
import { loadTestLab } from '../lab-folder.ts'
import { inNamespace, daemonSkipReason } from '../daemons/namespace.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'

const watched = await loadTestLab('watched')
const set = (value: Json | undefined, ...path: readonly (string | number)[]) =>
  withLabValue(watched, ['services', 'prometheus', ...path], value)

/** Returns the text of a host's file, with placeholders written out as text. */
function textOf(lab: Lab, host: string, path: string): string {
  const settings = prometheus.settings(lab)[host]
  assert.ok(settings, host)
  const file = prometheus
    .parts(host, settings)
    .flatMap(({ files }) => files)
    .find((one) => one.path === path)
  assert.ok(file, path)
  return file.text.map((part) => (typeof part === 'string' ? part : 'HOLE')).join('')
}

const alertsIn = (lab: Lab) => {
  const { groups } = parse(textOf(lab, 'eye', '/etc/prometheus/quorate.rules.yml')) as {
    groups: { rules: { alert: string; expr: string; annotations: { summary: string } }[] }[]
  }
  return groups[0]?.rules ?? []
}

test('monitoring uses an address family that all its hosts have', () => {
  const six = prometheus.settings(watched)
  assert.equal(
    Object.values(six).map(({ address }) => address),
    ['fd00:61::90', 'fd00:61::11', 'fd00:61::12', 'fd00:61::13'],
  )
  const four = prometheus.settings(set(['w3'], 'servers'))
  assert.is(four['w1']?.address, 'fd00:61::11', 'the guest is still watched')
  const without = prometheus.settings(
    withLabValue(set(['w3'], 'servers'), ['services', 'prometheus', 'exporters'], ['nodes']),
  )
  assert.is(without['w1']?.address, '10.6.1.11')
  assert.is(without['eye'], undefined)
})

test('alerts are rendered only for features that the lab has', () => {
  const names = (lab: Lab) => alertsIn(lab).map(({ alert }) => alert)
  assert.ok(names(watched).includes('QuorumLost'))
  assert.not.ok(names(set(undefined, 'quorum')).some((name) => name.startsWith('Quorum')))
  const plain = withLabValue(watched, ['networks', 'guests', 'router'], [])
  assert.not.ok(names(plain).some((name) => name.startsWith('VirtualAddress')))
  const physical = withLabValue(watched, ['networks', 'guests', 'carrier'], 'physical')
  assert.not.ok(names(physical).includes('VpnPairDown'))
  // An unmonitored host may have the VIP.
  const partly = names(
    withLabValue(set(['eye', 'w1', 'w2'], 'exporters'), ['services', 'prometheus', 'quorum'], ['w1']),
  )
  assert.ok(partly.includes('VirtualAddressTwice'))
  assert.not.ok(partly.includes('VirtualAddressGone'))
})

test('the expression and summary of a custom alert are rendered verbatim, and cannot inject rules', async () => {
  const line = fc
    .string({ unit: 'grapheme', minLength: 1, maxLength: 60 })
    .filter((text) => /^[^\p{C}\p{Zl}\p{Zp}]*$/u.test(text))
  await fc.assert(
    fc.property(line, line, (expr, summary) => {
      const rules = alertsIn(set({ Own: { expr, summary } }, 'rules'))
      const [own, ...more] = rules.filter(({ alert }) => alert === 'Own')
      assert.is(more.length, 0)
      assert.is(own?.expr, expr)
      assert.is(own?.annotations.summary, summary)
      assert.is(rules.length, alertsIn(set({}, 'rules')).length + 1)
    }),
  )
})

test("the webhook's secret is only in alertmanager.yml, which is not world-readable", () => {
  const settings = prometheus.settings(watched)['eye']
  assert.ok(settings)
  const files = prometheus.parts('eye', settings).flatMap(({ files: some }) => some)
  const secret = files.filter(({ text }) => text.some((part) => typeof part !== 'string'))
  assert.equal(
    secret.map(({ path, mode, owner }) => [path, mode, owner]),
    [['/etc/prometheus/alertmanager.yml', '0640', 'root:prometheus']],
  )
})

test('a single server may be down during a change, but one of two must stay up', () => {
  const minimum = (lab: Lab) => prometheus.groups(prometheus.settings(lab)).map(({ id, minimum: least }) => [id, least])
  const exporters = ['prometheus.node-exporter', 0] as const
  assert.equal(minimum(watched), [['prometheus.alertmanager', 1], ['prometheus.server', 1], exporters])
  const one = minimum(set(['eye'], 'servers'))
  assert.equal(one, [['prometheus.alertmanager', 0], ['prometheus.server', 0], exporters])
  assert.equal(minimum(withLabValue(watched, ['services', 'prometheus'], undefined)), [])
})

test('every monitoring daemon depends on the network that it listens on', () => {
  const listening = prometheus.parts('w3', prometheus.settings(watched)['w3']!).map(({ id }) => `${id}@w3`)
  const members = prometheus.groups(prometheus.settings(watched)).flatMap((group) => group.members)
  const needs = listening.map((id) => members.find((member) => member.id === id)?.needs)
  assert.equal(needs, [[['net:guests@w3']], [['net:guests@w3']], [['net:guests@w3']]])
})

test('a single Alertmanager has no peers and opens no cluster port', () => {
  const path = '/etc/default/prometheus-alertmanager'
  assert.match(
    textOf(watched, 'eye', path),
    '--cluster.listen-address=[fd00:61::90]:9094 --cluster.peer=[fd00:61::13]:9094"',
  )
  assert.match(textOf(set(['eye'], 'servers'), 'eye', path), / --cluster\.listen-address="$/m)
})

test('the PromQL check finds errors in quotes, brackets and comparisons', () => {
  for (const fine of [
    'up == 0',
    'a >= 1 and b <= 2 unless c != 3',
    'x{a="b",c!="d",e=~"f(",g!~`\\`}',
    `rate(x{a='it"s \\' ]'}[5m]) > bool 2`,
    'sum by (a) (x) / on (a) group_left () y',
  ]) {
    assert.is(findPromqlError(fine), null, fine)
  }
  for (const [wrong, what] of [
    ['up = 0', /"=" is not a comparison operator/],
    ['a === 1', /"=" is not a comparison operator/],
    ['sum(x', /a "\)" is missing/],
    ['sum(x))', /no matching opening bracket/],
    ['x{a="b"', /a "}" is missing/],
    ['rate(x[5m)]', /expected "]" but found "\)"/],
    ['x{a="b}', /string that starts at "b} is not closed/],
  ] as const) {
    assert.match(findPromqlError(wrong)?.message ?? '', what, wrong)
  }
})

const email = {
  email: {
    to: ['b@example.com', 'a@example.com'],
    from: 'lab@example.com',
    server: 'mail.example.com:587',
    user: 'lab',
  },
}
const it = testUnlessSkipped(daemonSkipReason('amtool'), test)

it('amtool accepts alerts by mail, with and without a login', async () => {
  const { user: _, ...anonymous } = email.email
  for (const receiver of [email, { email: anonymous }]) {
    await withFilledFiles(set(receiver, 'alertmanager'), async (folder) => {
      const file = join(folder, 'eye/etc/prometheus/alertmanager.yml')
      const { status, stdout, stderr } = inNamespace('amtool check-config "$1"', file)
      assert.is(status, 0, `${stdout}${stderr}`)
      const text = await readFile(file, 'utf8')
      assert.is(text.includes('auth_username'), 'user' in receiver.email)
    })
  }
})

test.run()
