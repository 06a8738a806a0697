/** Following the help for a key that is misplaced, negated or named as in Proxmox VE gives what the user meant. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse, parseDocument } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { guestLabFiles } from '../deployment/labs/guest-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'

type LabFile = readonly [path: string, text: string]

const guest = 'vmid: 110\nnode: pve1\naddresses: { public: { address: 192.0.2.110, gateway: 192.0.2.1 } }\n'
const lxc: LabFile = ['guests/wiki.yaml', `create: { mounts: { /a: { disk: 1GiB } } }\ntype: lxc\n${guest}`]
const vm: LabFile = [
  'guests/wiki.yaml',
  `create: { image: 'local:import/a.qcow2', pci: [{ mapping: gpu }] }\ntype: vm\n${guest}`,
]
const defaults: LabFile = ['guest-defaults.yaml', 'lxc: { create: { cores: 1 } }\n']
const proxmox: LabFile = [
  'services/proxmox.yaml',
  'storage: { nas: { nfs: { server: 192.0.2.9, export: /a }, content: [iso] } }\nusers: { ann@pve: { comment: Ann } }\nversion: 9\n',
]

function check([file, text]: LabFile) {
  return parseAndValidateLab(labValuesToSources({ ...guestLabFiles, [file]: text }), '', renderers).problems
}

/** The problems that the key adds to the file. */
function checkWith([file, text]: LabFile, path: string, value: unknown) {
  const document = parseDocument(text)
  document.setIn(path.split('.'), value)
  const before = new Set(check([file, text]).map(({ message }) => message))
  return check([file, String(document)]).filter(({ message }) => !before.has(message))
}

function follow(help: string, path: string, value: unknown): [path: string, value: unknown] {
  const text = help.replace('NAME', 'public').replace(/\[(\d)\]/, '.$1')
  const key = path.split('.').at(-1)!
  const parent = /under ([^\s,]+)/.exec(text)?.[1] ?? path.split('.').slice(0, -1).join('.')

  const [, name, written] = /write {2}(\S+): (.+?) {2}/.exec(text) ?? []
  if (written !== undefined) return [`${parent}.${name}`, parse(written)]
  if (text.startsWith('use ')) return [text.slice('use '.length), value]
  return [text.startsWith('move it to the top level') ? key : `${parent}.${key}`, value]
}

const rows: readonly (readonly [LabFile, path: string, value: unknown, meant: string, meantValue?: unknown])[] = [
  [lxc, 'create.unpriviledged', 1, 'create.privileged', false],
  [lxc, 'create.uprivileged', true, 'create.privileged', false],
  [lxc, 'unprivileged', true, 'create.privileged', false],
  [lxc, 'create.options.unprivileged', 1, 'create.privileged', false],
  [lxc, 'create.options.unpriv', 'yes', 'create.privileged', false],
  [lxc, 'create.noRestart', false, 'create.restart', true],
  [lxc, 'create.mounts./a.options.rw', true, 'create.mounts./a.options.ro', false],
  [proxmox, 'users.ann@pve.disabled', true, 'users.ann@pve.enabled', false],
  [lxc, 'create.title', 'Wiki', 'title'],
  [lxc, 'swap', '1GiB', 'create.swap'],
  [lxc, 'onboot', false, 'create.boot'],
  [lxc, 'searchdomain', 'example.org', 'create.options.searchdomain'],
  [lxc, 'create.keyctl', true, 'create.features', ['nesting', 'keyctl']],
  [lxc, 'create.mac', 'BC:24:11:00:00:07', 'addresses.public.mac'],
  [lxc, 'create.mounts./a.size', '2GiB', 'create.mounts./a.disk'],
  [lxc, 'addresses.public.hwaddr', 'BC:24:11:00:00:07', 'addresses.public.mac'],
  [lxc, 'addresses.public.options.mac', 'BC:24:11:00:00:07', 'addresses.public.mac'],
  [lxc, 'create.options.memory', '1GiB', 'memory'],
  [lxc, 'create.options.boot', false, 'create.boot'],
  [lxc, 'create.options.rate', 10, 'addresses.public.options.rate'],
  [lxc, 'create.options.notes', 'Ours', 'create.options.description'],
  [vm, 'create.ssd', true, 'create.diskOptions.ssd'],
  [vm, 'create.pci.0.x-vga', false, 'create.pci.0.primaryGpu'],
  [defaults, 'swap', '1GiB', 'lxc.create.swap'],
  [proxmox, 'storage.nas.preallocation', 'off', 'storage.nas.options.preallocation'],
  [proxmox, 'keyboard', 'de', 'datacenter.keyboard'],
  [proxmox, 'storage.nas.nfs.nodes', ['pve1'], 'storage.nas.nodes'],
]

for (const [file, path, value, meant, meantValue = value] of rows)
  test(`the help for ${path} in ${file[0]} leads to ${meant}`, () => {
    const problems = checkWith(file, path, value)
    assert.is(problems.length, 1)

    const corrected = follow(problems[0]!.help, path, value)
    assert.equal(corrected, [meant, meantValue], problems[0]!.help)
    assert.equal(checkWith(file, ...corrected), [])
  })

test('a key is not sent to an unrelated section, or to options that the guest cannot have', () => {
  assert.match(checkWith(proxmox, 'users.ann@pve.language', 'de')[0]!.help, /^use one of these keys/)
  assert.match(checkWith(lxc, 'create.balloon', 0)[0]!.help, /^use one of these keys/)
})

test('each option that the table lacks gets a warning', () => {
  const maps = ['create.options', 'create.diskOptions', 'addresses.public.options']
  const listRules = (file: LabFile, map: string) =>
    checkWith(file, `${map}.zebra`, 1).map(({ severity, rule }) => `${severity} ${rule}`)
  for (const map of [...maps, 'create.mounts./a.options']) assert.equal(listRules(lxc, map), ['warning option-unknown'])
  for (const map of [...maps, 'create.pci.0.options']) assert.equal(listRules(vm, map), ['warning option-unknown'])
})

test('"ip6" is known, although the table lacks it', () => {
  for (const file of [lxc, vm]) assert.equal(checkWith(file, 'addresses.public.options.ip6', 'auto'), [])
})

test.run()
