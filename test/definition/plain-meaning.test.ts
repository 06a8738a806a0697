/** A value whose meaning is plain reaches its program with that meaning, or its help has the corrected line. */
import { readdirSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import type { Json } from '../../renderers/renderer.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { classifyLabFile } from '../../scripts/lib/definition/file-kind.ts'
import { getSchemaValidator } from '../../scripts/lib/definition/schema/schema-validator.ts'
import { buildSmallLab } from '../renderers/small-lab.ts'
import { labValuesToSources, readLabValues, replaceLabValue, type LabValuePath } from '../settings/lab-files.ts'

const validate = getSchemaValidator(renderers)

function listValues(value: Json, path: LabValuePath): readonly (readonly [LabValuePath, Json])[] {
  if (value === null) return []
  const children = typeof value === 'object' ? Object.entries(value) : []
  const below = children.flatMap(([key, child]) => listValues(child, [...path, Array.isArray(value) ? +key : key]))
  return path.length === 0 ? below : [[path, value], ...below]
}

function listOtherSpellings(value: Json): readonly Json[] {
  if (typeof value === 'boolean') return value ? ['yes', 'On', 'true', 1] : ['no', 'OFF', 'false', 0]
  if (typeof value === 'number') return [String(value), [value]]
  if (typeof value === 'string') return [[value], ...(/^[a-z\d:.-]+$/.test(value) ? [value.toUpperCase()] : [])]
  return Array.isArray(value) && value.length === 1 ? value : []
}

test('for every key, another spelling of a valid value is accepted, or the help has that value', () => {
  const labs = readdirSync(new URL('../settings/', import.meta.url)).filter((name) => /(?<!-changed)\.yaml$/.test(name))
  const seen = new Set<string>()
  const faults: string[] = []
  let corrections = 0
  for (const [file, content] of labs.flatMap((name) => Object.entries(readLabValues(name)))) {
    const kind = classifyLabFile(file)
    if (kind.kind !== 'definition' || validate(kind.def, file, structuredClone(content)).length > 0) continue

    for (const [path, value] of listValues(content, [])) {
      const place = `${kind.def}.${path.join('.')}`
      if (seen.has(place)) continue
      seen.add(place)
      for (const spelling of listOtherSpellings(value)) {
        const findings = validate(kind.def, file, structuredClone(replaceLabValue(content, path, spelling)))
        if (findings.length === 0) continue

        const [, line = 'null'] = findings[0]!.help.split('  ')
        const key = path.at(-1)!
        const meant = typeof key === 'string' ? { [key]: value } : value
        if (findings.length === 1 && isDeepStrictEqual(parse(line), meant)) corrections += 1
        else faults.push(`${place}: ${JSON.stringify(spelling)} gets ${findings.map(({ help }) => help).join(' + ')}`)
      }
    }
  }
  assert.is(faults.join('\n'), '')
  assert.ok(corrections > 1000, `only ${corrections} values were corrected`)
})

type Files = Readonly<Record<string, string>>

function check(files: Files) {
  const { lab, problems } = parseAndValidateLab(labValuesToSources({ ...buildSmallLab(), ...files }), '', renderers)
  const errors = problems.filter(({ severity }) => severity === 'error')
  return { errors, rendering: lab && JSON.stringify(renderLab(lab, renderers, {}).rendering) }
}

const guest = (type: string, create: string, nic = '') => ({
  'guests/web.yaml': `{ type: ${type}, vmid: 100, node: n1, addresses: { lan: { address: 10.9.0.20, ${nic} } }, create: { ${create} } }`,
})
const lxc = (entry: string) => guest('lxc', entry)
const vm = (entry: string) => guest('vm', `image: local:import/a.qcow2, ${entry}`)
const vmOption = (entry: string) => vm(`options: { ${entry} }`)
const nic = (entry: string) => guest('lxc', '', entry)
const sysctl = (entry: string) => ({ 'services/sysctl.yaml': `values: { nodes: { ${entry} } }` })
const nfsOption = (entry: string) => ({
  'services/proxmox.yaml': `{ version: 9, storage: { nas: { nfs: { server: nas, export: /a }, content: [iso], options: { ${entry} } } } }`,
})
const tinc = (entry: string) => ({
  'networks.yaml':
    '{ lan: { carrier: physical, bridge: vmbr0, subnets: [10.9.0.0/24] }, vpn: { carrier: tinc, subnets: [10.8.0.0/24] } }',
  'nodes/n1.yaml': '{ id: 1, addresses: { lan: { port: eno1, address: 10.9.0.1 }, vpn: 10.8.0.1 } }',
  'nodes/n2.yaml': '{ id: 2, addresses: { lan: { port: eno1, address: 10.9.0.2 }, vpn: 10.8.0.2 } }',
  'services/tinc.yaml': `{ over: lan, networks: { vpn: { port: 655, keys: on-host, options: { ${entry} } } } }`,
})
const k3s = (entry: string) => ({
  'services/k3s.yaml': `{ network: lan, servers: [n1], release: { version: v1.34.1+k3s1, ${entry} } }`,
})

function assertSameResult(build: (entry: string) => Files, entry: string, meant: string): void {
  const expected = check(build(meant))
  assert.equal(expected.errors, [])
  assert.equal(check(build(entry)).errors, [])
  assert.ok(check(build(entry)).rendering === expected.rendering, `${entry} does not render like ${meant}`)
}

for (const [build, typed, meant] of [
  [sysctl, 'net.ipv4.tcp_syncookies: yes', 'net.ipv4.tcp_syncookies: 1'],
  [sysctl, 'net.ipv4.tcp_sack: false', 'net.ipv4.tcp_sack: 0'],
  [tinc, 'IndirectData: true', 'IndirectData: yes'],
  [tinc, 'Hostnames: 0', 'Hostnames: no'],
  [tinc, 'Forwarding: no', 'Forwarding: off'],
  [vmOption, 'hotplug: off', 'hotplug: 0'],
  [k3s, `sha256: ${'C0FFEE00'.repeat(8)}`, `sha256: [${'c0ffee00'.repeat(8)}]`],
] as const)
  test(`${typed} is accepted, and means ${meant}`, () => assertSameResult(build, typed, meant))

test('a word that its program understands is passed on as typed', () => {
  assert.match(check(sysctl('net.ipv4.tcp_sack: 0')).rendering ?? '', 'net.ipv4.tcp_sack = 0')
  assert.match(check(sysctl('kernel.printk_devkmsg: off')).rendering ?? '', 'kernel.printk_devkmsg = off')
  assert.match(check(tinc('IndirectData: Yes')).rendering ?? '', 'IndirectData = Yes')
})

for (const [build, typed, meant] of [
  [lxc, 'privileged: off', 'privileged: false'],
  [lxc, 'startDelay: 2 min', 'startDelay: 120'],
  [lxc, 'diskOptions: { mountoptions: [noatime, nodev] }', 'diskOptions: { mountoptions: noatime;nodev }'],
  [nic, 'mac: BC-24-11-0A-0B-0C', 'mac: BC:24:11:0A:0B:0C'],
  [vm, 'firmware: UEFI', 'firmware: uefi'],
  [vm, "pci: { address: '0a:00' }", "pci: [{ address: '0a:00' }]"],
  [vm, "diskOptions: 'ssd=1,cache=none'", 'diskOptions: { ssd: 1, cache: none }'],
  [vm, 'options: [{ numa: 1 }, { tablet: 0 }]', 'options: { numa: 1, tablet: 0 }'],
  [vmOption, 'hotplug: [disk, usb]', "hotplug: 'disk,usb'"],
  [vmOption, "vga: 'QXL,memory=32'", "vga: 'qxl,memory=32'"],
  [sysctl, 'net.ipv4.tcp_rmem: [4096, 87380, 6291456]', 'net.ipv4.tcp_rmem: 4096 87380 6291456'],
  [nfsOption, 'options: [vers=4.2, soft]', "options: 'vers=4.2,soft'"],
  [nfsOption, 'preallocation: false', 'preallocation: off'],
  [nfsOption, 'format: QCOW2', 'format: qcow2'],
  [k3s, `sha256: ['sha256:${'c0ffee00'.repeat(8)}']`, `sha256: [${'c0ffee00'.repeat(8)}]`],
] as const)
  test(`the help for ${typed} has the line that means ${meant}`, () => {
    const files: Files = build(typed)
    const { errors } = check(files)
    assert.is(errors.length, 1)
    const { file, help, column, length } = errors[0]!
    const value = help.split('  ')[1]?.replace(/^[\w.-]+: /, '')
    const text = files[file]!.slice(0, column - 1) + value + files[file]!.slice(column - 1 + length)
    assert.ok(check({ ...files, [file]: text }).rendering === check(build(meant)).rendering, help)
    assert.equal(check(build(meant)).errors, [])
  })

const guestKey = (entry: string) => ({
  'services/proxmox.yaml': '{ version: 9, storage: { tank: { zfspool: tank, content: [rootdir] } } }',
  'guests/web.yaml': `{ type: lxc, vmid: 100, node: n1, addresses: { lan: 10.9.0.20 }, ${entry} }`,
})
const survives = (entry: string) => guestKey(`create: { storage: tank }, survives: { ${entry} }`)
const address = (entry: string) => ({
  'guests/web.yaml': `{ type: lxc, vmid: 100, node: n1, os: other, addresses: { ${entry} } }`,
})
const addressKey = (entry: string) => address(`lan: { ${entry} }`)

for (const [build, typed, meant] of [
  [vm, 'usb: ["10c4:ea60"]', "usb: [{ id: '10c4:ea60' }]"],
  [vm, 'usb: 10C4:EA60', "usb: [{ id: '10c4:ea60' }]"],
  [vm, 'usb: [1-2.3, { mapping: ups }]', 'usb: [{ port: 1-2.3 }, { mapping: ups }]'],
  [vm, 'pci: [0000:01:00.0]', "pci: [{ address: '0000:01:00.0' }]"],
  [lxc, 'features: nesting=0', 'features: []'],
  [lxc, 'features: [nesting=1, keyctl=0, fuse]', 'features: [nesting, fuse]'],
  [lxc, 'features: { nesting: true, keyctl: no }', 'features: [nesting]'],
  [lxc, 'onboot: no', 'boot: false'],
  [lxc, 'ostemplate: local:vztmpl/own.tar.zst', 'template: local:vztmpl/own.tar.zst'],
  [vm, 'bios: ovmf', 'firmware: uefi'],
  [vm, 'smp: 2', 'cores: 2'],
  [guestKey, 'create: ', 'create: {}'],
  [survives, 'node: 15', 'node: 15m'],
  [(entry: string) => guestKey(`create: { storage: tank }, ${entry}`), 'survives: ', 'survives: { node: 15m }'],
  [address, 'lan: DHCP', 'lan: dhcp'],
  [address, 'lan: [dhcp]', 'lan: dhcp'],
  [addressKey, 'address: DHCP', 'dhcp: true'],
] as const)
  test(`the help for ${typed} prints ${meant}, which passes`, () => {
    const { errors } = check(build(typed))
    assert.equal(
      errors.map(({ help }) => help.split('  ')[1]),
      [meant],
    )
    assert.not.match(errors[0]!.message, /no space|contains/)
    assert.equal(check(build(meant)).errors, [])
  })

test('a node keeps its address beside "dhcp"', () => {
  const node = (entry: string) => ({ 'nodes/n1.yaml': `{ id: 1, addresses: { lan: { port: eno1, ${entry} } } }` })
  assert.match(
    check(node('address: DHCP')).errors[0]?.help ?? '',
    /^write the address .* add {2}dhcp: true {2}beside it$/,
  )
  assert.equal(check(node('address: 10.9.0.1, dhcp: true')).errors, [])
})

test('a space is missing only behind a key of the map', () => {
  assert.is(check(vm('usb: [id:10c4:ea60]')).errors[0]?.help, 'add a space after the colon')
  assert.equal(check(vm('usb: [id: 10c4:ea60]')).errors, [])
  for (const entry of ['usb: [10c4:ea6]', 'usb: [zigbee]'])
    assert.match(check(vm(entry)).errors[0]?.help ?? '', /^A device, by ID, port or mapping/)
})

test('a key in another spelling gets the spelling that works', () => {
  const [, key] = /^did you mean "(.*)"\?$/.exec(check(nfsOption('createBasePath: false')).errors[0]?.help ?? '') ?? []
  assert.match(check(nfsOption(`${key}: false`)).rendering ?? '', 'create-base-path 0')
})

test('a key that can only be on is removed to turn it off', () => {
  for (const word of ['false', 'no'])
    assert.equal(
      check(nic(`dhcp: ${word}`)).errors.map(({ help }) => help),
      ['remove "dhcp"'],
    )
  assert.equal(check(nic('')).errors, [])
})

test('a value without a plain meaning gets no guess', () => {
  const listHelp = (files: Files) => check(files).errors.map(({ help }) => help)
  assert.match(listHelp(lxc('privileged: maybe')).join(), /\. Write true or false$/)
  assert.match(listHelp(nic('gateway: 192.168.1.1-20')).join(), /^An IPv4 or IPv6 address/)
  assert.match(listHelp(lxc('cores: [2, 4]')).join(), /^write only one value\. .* Write a number from 1 to \d+$/)
})

test.run()
