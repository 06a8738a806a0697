/** What the comment says about everyday changes to the example in docs/examples/home. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { describeProxmoxChangeImpact } from '../../renderers/proxmox/effects/effects.ts'
import { defineEffect, type Json, type LabEffect } from '../../renderers/renderer.ts'
import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'
import { parseYaml } from '../../scripts/lib/definition/yaml/parse-yaml.ts'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import type { ReviewData } from '../../scripts/lib/review/review-data.ts'
import { splitReviewVerdict } from '../../scripts/lib/review/verdict.ts'
import { readSourceTree } from '../conventions/source-tree.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'
import { requireValidLabState } from '../settings/state.ts'
import { reviewEdit } from './everyday-lab.ts'
import { sampleProblem } from './reviews.ts'

const sources = readLabSourceFiles(new URL('../../docs/examples/home', import.meta.url).pathname)
const home = Object.fromEntries(sources.map(({ path, text }) => [path, parseYaml(text).value])) as LabValues

function review(edit: LabValues, base: LabValues = {}): ReviewData {
  const before = applyMergePatch(home, base)
  return reviewEdit(before, applyMergePatch(before, edit))
}

/** The part of the comment that is not folded. */
function show(edit: LabValues, base?: LabValues): string {
  return reviewCommentBody(review(edit, base), null).split('<details>')[0]!.replaceAll('`', '')
}

const blog = 'guests/blog.yaml'
const container = (number: number, create: Readonly<Record<string, Json>> = {}) => ({
  type: 'lxc',
  vmid: 150 + number,
  node: 'pve1',
  addresses: { lan: `192.0.2.${50 + number}` },
  create: { storage: 'local-zfs', ...create },
})
const mount = (source: string, readOnly = false) => ({ bindMounts: { '/host': { source, readOnly } } })
const withBlog = { [blog]: container(0) }

test('a privileged container gets a warning, which other new guests do not hide', () => {
  const plain = Object.fromEntries([1, 2, 3, 4, 5].map((number) => [`guests/n${number}.yaml`, container(number)]))
  const visible = show({ ...plain, 'guests/n6.yaml': container(6, { privileged: true, ...mount('/') }) })
  assert.match(visible, '### ⚠️ Gives node access to n6. Creates 6 guests.')
  assert.match(visible, '- ⚠️ n6 is privileged, so its root user is root on its node.')
  assert.match(visible, '- ⚠️ n6 gets a writable bind mount of /, which has system files of its node.')
})

test('an existing container gets a warning if a system folder becomes writable for it', () => {
  for (const source of ['/etc', '/etc/pve/priv', '/root', '/var/lib'])
    assert.match(
      show({ [blog]: { create: mount(source) } }, withBlog),
      `⚠️ blog gets a writable bind mount of ${source},`,
    )
  assert.match(show({ [blog]: { create: mount('/etc') } }, { [blog]: container(0, mount('/etc', true)) }), 'a writable')
})

test('data folders, read-only mounts, imported guests and unchanged access get no warning', () => {
  for (const create of [mount('/tank/media'), mount('/var/lib/vz/dump'), mount('/etcetera'), mount('/etc', true)])
    assert.match(show({ [blog]: container(0, create) }), '### ✅')
  const access = { privileged: true, ...mount('/etc') }
  assert.match(show({ [blog]: container(0, { ...access, existing: true }) }), '- blog is privileged')
  const { lab } = requireValidLabState(applyMergePatch(home, { [blog]: container(0, access) }))
  const ofImport = describeProxmoxChangeImpact({ ...lab, hosts: {} }, lab).filter(
    ({ kind }) => kind === 'node-access-granted',
  )
  assert.equal(
    ofImport.map(({ severity }) => severity),
    ['info', 'info'],
  )
  assert.match(show({ [blog]: { memory: '2GiB' } }, { [blog]: container(0, access) }), '### ✅')
})

test('the headline says what is wrong with an old address', () => {
  const base = { ...withBlog, 'services/resolver.yaml': { hosts: ['nodes'], servers: ['192.0.2.50', '192.0.2.1'] } }
  const sentence = 'Leaves settings with the old address of blog.'
  assert.match(show({ [blog]: { destroy: 'blog' } }, base), `⚠️ Destroys blog. ${sentence}`)
  assert.match(show({ [blog]: { addresses: { lan: '192.0.2.63' } } }, base), `⚠️ ${sentence}`)
})

test('the noun of every effect is singular, because a headline adds the plural', () => {
  const texts = ['renderers', 'scripts'].flatMap((folder) => readSourceTree(folder, /\.ts$/)).map(({ text }) => text)
  const calls = [...texts.join('\n').matchAll(/defineEffect\((?:[^,()]+,){3}\s*'([^']+)'/g)]
  assert.ok(calls.length > 100)
  assert.equal(
    calls.map(([, noun]) => noun!).filter((noun) => /[^s]s$/.test(noun)),
    [],
  )
})

function formatHeadline(effects: readonly LabEffect[]): string {
  const data = review(withBlog)
  const plan = data.plan as ReviewData['plan'] & { kind: 'rollout' }
  const problems = [sampleProblem({ severity: 'warning' })]
  return splitReviewVerdict({ ...data, problems, plan: { ...plan, effects: [...effects, ...plan.effects!] } }).headline
}

test('the number of warnings takes no room that access lacks', () => {
  const peer = defineEffect('peer-access-granted', 'notice', 'Grants VPN access to', 'peer')('phone', '')
  const key = (user: string) => defineEffect('access-granted', 'info', 'Grants SSH access to', 'account')(user, '')
  assert.is(formatHeadline([]), '⚠️ Creates blog. Starts backups of blog. Has 1 warning.')
  assert.is(formatHeadline([key('root')]), '⚠️ Grants SSH access to root. Creates blog. Has 1 warning.')
  assert.is(formatHeadline([peer, key('administrator')]), '⚠️ Grants VPN access to phone. Creates blog.')
})

test('the headline names new guests, however many other effects come before them', () => {
  const notices = ['Adds', 'Orders', 'Needs', 'Records', 'Keeps'].map((action) =>
    defineEffect('other', 'notice', action, 'realm')('people', ''),
  )
  const node = defineEffect('node-joins', 'info', 'Adds the node', 'node')('with-a-name-that-fills-the-line', '')
  assert.match(formatHeadline([...notices, node]), 'Creates blog.')
})

test('the lines about a certificate and the UPS name them', () => {
  const withoutCertificate = { 'services/acme.yaml': null, 'services/haproxy.yaml': null }
  assert.match(show(withoutCertificate), '- ⚠️ The certificate wiki is no longer renewed.')
  assert.match(show({ 'services/ups.yaml': null }), /^- ⚠️ pve1 .* the battery of the UPS/m)
})

test('a removed application and a removed service both get a warning', () => {
  const compose = 'services:\n  web:\n    image: web:1.0\n    restart: always\n'
  const app = { 'services/apps.yaml': { notes: { hosts: ['docker'] } }, 'apps/notes/compose.yaml': compose }
  const withoutApp = { 'services/apps.yaml': null, 'apps/notes/compose.yaml': null }
  assert.match(show(withoutApp, app), '- ⚠️ The containers of notes stop on docker.')
  assert.match(show({ 'services/acme.yaml': null, 'services/haproxy.yaml': null }), '- ⚠️ haproxy stops on')
})

test('a change to an existing guest opens no diff, and hides none of another change', () => {
  const base = { ...withBlog, 'services/wireguard.yaml': null, 'services/ups.yaml': null }
  for (const edit of [{ destroy: 'blog' }, { node: 'pve2' }, { backup: false }])
    assert.not.match(show({ [blog]: edit }, base), '/etc/')

  assert.equal(show({ 'guests/git.yaml': container(1) }, base).match(/\/etc\/\S+/g), [
    '/etc/pve/nodes/pve1/lxc/151.conf',
  ])

  const sysctl = { 'services/sysctl.yaml': { values: { nodes: { 'vm.swappiness': 5 } } } }
  const visible = show({ [blog]: { destroy: 'blog' }, ...sysctl }, base)
  assert.match(visible, /^\+vm\.swappiness/m)
  assert.not.match(visible, /jobs\.cfg|promises\.json/)
})

test('that a peer can reach a new guest follows its creation', () => {
  const visible = show(withBlog)
  assert.match(visible, /blog is created as[^]*- Over the VPN, peer laptop can reach blog \(all ports\)\./)
  assert.not.match(visible, 'firewall')
})

test('a new gateway is stated once', () => {
  const visible = show({ 'networks.yaml': { kube: { gateway: '192.168.30.254' } } })
  assert.is(visible.match(/192\.168\.30\.254/g)?.length, 1)
})

test('the password logins of a new VM are named', () => {
  const vm = (cloudInit: Json) => ({
    [blog]: { ...container(0, { image: 'local:import/debian.qcow2', cloudInit }), type: 'vm' },
  })
  const open = vm({ ssh_pwauth: true, users: ['default', { name: 'anna', lock_passwd: false }] })
  assert.match(show(open), '- ⚠️ "cloudInit" turns on SSH password login on the VM blog')
  assert.match(show(open), '- "cloudInit" unlocks the password of anna on the VM blog.')
  assert.not.match(show(vm({ ssh_pwauth: false, users: [{ name: 'anna', lock_passwd: true }] })), 'password')
  assert.not.match(show({ [blog]: { memory: '4GiB' } }, open), 'password')
})

test.run()
