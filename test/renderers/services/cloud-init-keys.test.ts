/** What of `cloudInit` reaches a VM, and whether the help for the rest works. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { renderLabFiles } from '../../definition/valid-lab.ts'
import type { LabValues } from '../../settings/lab-files.ts'
import { buildSmallLab, listLabProblems } from '../small-lab.ts'

const other = 'guests/web.yaml: { os: other }'
const build = (create: string, ...patches: readonly string[]) =>
  buildSmallLab(`guests/web.yaml: { type: vm, create: { image: local:import/a.qcow2, ${create} } }`, ...patches)
const plan = (lab: LabValues) => renderLabFiles(lab).guests?.['web']
const vendorData = (lab: LabValues): unknown => parse(plan(lab)?.vendorData?.text ?? '')
const listKeys = (lab: LabValues) => listLabProblems(lab).map(({ message }) => /^"(.*?)"/.exec(message)?.[1] ?? message)
const snippet = (lab: LabValues) => listLabProblems(lab)[0]?.help.split('  ')[1] ?? ''

test('text may have several lines and tabs, also in the defaults', () => {
  const data = { runcmd: ['if true; then\n\tdate\nfi\n'] }
  const entry = `cloudInit: ${JSON.stringify(data)}`
  assert.equal(vendorData(build(entry)), data)
  assert.equal(vendorData(build('cores: 1', `guest-defaults.yaml: { vm: { create: { ${entry} } } }`)), data)
})

test('a secret at the start of a later line is refused, and so is another control character', () => {
  const listRules = (text: string) =>
    listLabProblems(build(`cloudInit: { runcmd: [${JSON.stringify(text)}] }`)).map(({ rule }) => rule)
  assert.equal(listRules('date\ntoken=hunter2'), ['cloud-init-secret'])
  assert.equal(listRules('date\u0007'), ['control-character'])
})

test('the overridden keys depend on the user and on who manages the VM', () => {
  const data =
    'cloudInit: { hostname: a, fqdn: a.b, manage_etc_hosts: false, chpasswd: { expire: true }, user: a, disable_root: true, users: [a], ssh_authorized_keys: [a], package_upgrade: false }'
  const always = ['hostname', 'fqdn', 'manage_etc_hosts', 'chpasswd.expire']
  const assertKeys = (lab: LabValues, ...keys: readonly string[]) =>
    assert.equal(listKeys(lab).toSorted(), [...always, ...keys].toSorted())

  assertKeys(build(data), 'user', 'disable_root', 'ssh_authorized_keys')
  assertKeys(build(data, other), 'users')
  assertKeys(
    build(`${data}, options: { ciuser: ops, ciupgrade: true }`),
    'user',
    'users',
    'ssh_authorized_keys',
    'package_upgrade',
  )
})

test('a file is checked too, except for nested keys, scripts, and values that agree', () => {
  const inFile = (text: string) => listKeys({ ...build('cloudInit: first-boot', other), 'files/first-boot': text })
  assert.equal(inFile('#cloud-config\r\nusers:\r\n- default\r\n- name: ops\r\n'), ['users'])
  assert.equal(inFile('## template: jinja\n#cloud-config\n"fqdn": {{ v1.region }}\n'), ['fqdn'])
  assert.equal(inFile('#cloud-config\nhostname: "web" # same\nmanage_etc_hosts: Yes\nusers:\n  - default\n'), [])
  assert.equal(inFile('#cloud-config\nwrite_files:\n  - content: |\n      hostname: db\n'), [])
  assert.equal(inFile('#!/bin/sh\ncat <<END\nhostname: db\nEND\n'), [])
})

test('the option in the help gives the VM what its data says', () => {
  for (const [data, options, argument] of [
    ['users: [{ name: ops }]', 'tablet: false', '--ciuser root'],
    ['fqdn: web.example.org', 'tablet: false', '--searchdomain example.org'],
    ['user: ops', 'ciuser: root', '--ciuser ops'],
    ['disable_root: true', 'ciuser: root', '--ciuser ops'],
    ['package_upgrade: false', 'ciupgrade: true', '--ciupgrade 0'],
  ] as const) {
    const withOptions = (text: string) => build(`cloudInit: { ${data} }, options: { ${text} }`, other)
    const fixed = withOptions(snippet(withOptions(options)).replace('DOMAIN', 'example.org').replace('USER', 'ops'))
    assert.equal(listLabProblems(fixed), [])
    assert.match(plan(fixed)?.commands[0]?.join(' ') ?? '', argument)
  }
})

const publicKey = 'ssh-ed25519 AAAAC3Nz ops@desk'

test('the help for "sshkeys" gives the key to a VM with another system', () => {
  for (const value of [publicKey, encodeURIComponent(`${publicKey}\n`)]) {
    const fixed = build(snippet(build(`options: { sshkeys: "${value}" }`, other)), other)
    assert.equal([listLabProblems(fixed), vendorData(fixed)], [[], { ssh_authorized_keys: [publicKey] }])
  }
})

test('the help for the keys of a managed VM gives them to an account', () => {
  const entry = snippet(build(`cloudInit: { ssh_authorized_keys: [${publicKey}] }`))
  const fixed = build(`cloudInit: { ${entry.replace('USER', 'ops').replace('KEY', publicKey)} }`)
  assert.equal(listLabProblems(fixed), [])
  assert.equal(vendorData(fixed), { users: [{ name: 'ops', ssh_authorized_keys: [publicKey] }] })
})

test.run()
