/** Typical beginner errors. Each message names the cause and points to its location. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { formatLabProblems } from '../../scripts/lib/definition/problem.ts'
import { quorate } from '../docs/typing.ts'
import { createTempFolder } from '../tools/folders.ts'
import { exampleSources } from './broken-lab.ts'

const [node, wiki, haproxy, proxmox] = [
  'nodes/pve1.yaml',
  'guests/wiki.yaml',
  'services/haproxy.yaml',
  'services/proxmox.yaml',
] as const

/** The example lab with a wiki behind HAProxy, and a user who has access to it. */
const sound = new Map([
  ...exampleSources().map(({ path, text }) => [path, text] as const),
  [wiki, 'title: The wiki\ntype: lxc\nvmid: 110\nnode: pve2\naddresses:\n  services: 10.0.1.60\n'],
  [
    haproxy,
    `hosts: [dns1]
frontends:
  web:
    listen: [{ network: services, port: 80 }]
    backend: wiki
backends:
  wiki:
    network: services
    port: 3000
    servers: { wiki: {} }
`,
  ],
  [proxmox, 'version: 9\naccess:\n  - { path: /vms/110, users: [anna@pve], roles: [PVEVMUser] }\n'],
])

/** The file, its correct text, the incorrect replacement, and the expected start of the report. */
type Mistake = readonly [file: string, right: string, wrong: string, said: RegExp]

const written: Readonly<Record<string, Mistake>> = {
  'a misspelt key': [
    wiki,
    'addresses',
    'adresses',
    /^lab\/guests\/wiki.yaml:5:1 .*\n.*"adresses".*\n.*did you mean "addresses"/,
  ],
  'a line that is not indented': [
    wiki,
    '  services',
    'services',
    /wiki.yaml:6:1 .*\n.*belongs under "addresses", but is not indented far enough/,
  ],
  'a line that is indented too far': [
    wiki,
    'vmid',
    '  vmid',
    /wiki.yaml:3:1 .*\n.*indented further than the line above/,
  ],
  'a key indented at the level of its parent': [
    haproxy,
    '    backend',
    '  backend',
    /haproxy.yaml:5:3 .*\n.*belongs under "web"/,
  ],
  'an address outside its network': [
    wiki,
    '10.0.1.60',
    '10.0.2.60',
    /wiki.yaml:6:13 .*\n.*10.0.2.60 is not in network "services"/,
  ],
  'an address without prefix': [
    node,
    '198.51.100.11/24',
    '198.51.100.11',
    /pve1.yaml:7:15 .*\n.*198.51.100.11 needs a prefix length/,
  ],
  'a duplicate VMID': [wiki, '110', '101', /wiki.yaml:3:7 .*\n.*VMID 101 is already used by "dns1"/],
  'a duplicate key': [wiki, 'node: pve2', 'node: pve2\nnode: pve1', /wiki.yaml:5:1 .*\n.*"node" appears twice/],
  'a forgotten node': [wiki, 'node: pve2\n', '', /wiki.yaml:1:1 .*\n.*"node" is missing/],
  'a number in quotes': [
    wiki,
    '110',
    '"110"',
    /wiki.yaml:3:7 .*\n.*"110" is not a whole number\n.*write {2}vmid: 110 {2}without quotes/,
  ],
  'no space after a colon': [wiki, 'vmid: 110', 'vmid:110', /wiki.yaml:3:6 .*\n.*no space after "vmid:"/],
  'a tab': [wiki, '  services', '\tservices', /wiki.yaml:6:1 .*\n.*indented with a tab/],
  'a misspelt node': [wiki, 'pve2', 'pev2', /wiki.yaml:4:7 .*\n.*no node "pev2"\n.*did you mean "pve2"/],
  'a misspelt backend': [
    haproxy,
    'backend: wiki',
    'backend: wikki',
    /haproxy.yaml:5:14 .*\n.*no backend "wikki"\n.*did you mean "wiki"/,
  ],
  'a gateway outside its subnet': [
    node,
    '198.51.100.1,',
    '198.51.1.1,',
    /pve1.yaml:8:15 .*\n.*198.51.1.1 is not in a subnet/,
  ],
  'an unclosed bracket': [proxmox, '[anna@pve]', '[anna@pve', /proxmox.yaml:3:30 .*\n.*bracket is not closed/],
  'a user without realm': [
    proxmox,
    'anna@pve',
    'anna',
    /proxmox.yaml:3:31 .*\n.*"anna" has no realm.*\n.*write anna@pve or/,
  ],
  "a guest's name in place of its VMID": [
    proxmox,
    '/vms/110',
    '/vms/wiki',
    /proxmox.yaml:3:13 .*\n.*by VMID.*\n.*write \/vms\/110/,
  ],
}

const named: Readonly<Record<string, readonly [file: string, wrong: string, said: RegExp]>> = {
  'a misspelt service file': [
    haproxy,
    'services/ha-proxy.yaml',
    /^lab\/services\/ha-proxy.yaml:1:1 .*\n.*no service "ha-proxy"\n.*services\/haproxy.yaml/,
  ],
  'a file that ends in .yml': [
    wiki,
    'guests/wiki.yml',
    /^lab\/guests\/wiki.yml:1:1 .*\n.*does not end in .yaml\n.*rename it to guests\/wiki.yaml/,
  ],
}

/** Returns the report without the source excerpts. */
function reportOf(files: ReadonlyMap<string, string>): string {
  const sources = [...files].map(([path, text]) => ({ path, text }))
  const report = formatLabProblems(parseAndValidateLab(sources, 'lab', renderers), { colour: false })
  return report.replaceAll(/^ +(?:\d+ │.*|\^+)\n/gm, '')
}

test('the unmodified lab has no problems', () => assert.is(reportOf(sound), ''))

for (const [name, [file, right, wrong, said]] of Object.entries(written)) {
  test(`${name} is reported as the only error`, () => {
    const text = sound.get(file)!
    assert.ok(text.includes(right), `${file} has no "${right}"`)
    const report = reportOf(new Map([...sound, [file, text.replace(right, wrong)]]))
    assert.match(report, said)
    assert.match(report, /\n1 error(?:, 1 warning)? in/)
  })
}

for (const [name, [file, wrong, said]] of Object.entries(named)) {
  test(`${name} is reported with the correct file name`, () => {
    const files = [...sound].map(([path, text]) => [path === file ? wrong : path, text] as const)
    assert.match(reportOf(new Map(files)), said)
  })
}

test('errors name the right folder if run in the wrong one, and "quorate trust" if no keys are pinned', async () => {
  const folder = createTempFolder()
  const here = process.cwd()
  try {
    for (const [path, text] of sound) {
      mkdirSync(join(folder, 'my-lab/lab', path, '..'), { recursive: true })
      writeFileSync(join(folder, 'my-lab/lab', path), text)
    }
    for (const wrong of ['.', 'my-lab/lab', 'my-lab/lab/nodes']) {
      process.chdir(join(folder, wrong))
      const { exit, said } = await quorate(['check'])
      assert.is(exit, 2)
      assert.match(said, /next {2}there is a lab in \S+\/my-lab\/lab: run this command in \S+\/my-lab, or add --lab/)
    }
    process.chdir(join(folder, 'my-lab'))
    assert.match((await quorate(['check', '--lab', '.'])).said, /there is a lab in \S+\/my-lab\/lab/)
    const { exit, said } = await quorate(['status'])
    assert.is(exit, 2)
    assert.match(said, /no SSH host keys are pinned yet, because \S+\/lab\/known_hosts does not exist[^]*quorate trust/)
  } finally {
    process.chdir(here)
  }
})

/** Returns the problems of the example lab when its first node has these public addresses and gateways. */
function problemsWith(address: string, gateway: string): readonly string[] {
  const sources = exampleSources().map(({ path, text }) => {
    if (path !== 'nodes/pve1.yaml') return { path, text }
    const changed = text.replace(/address: \[.*\]/, `address: ${address}`).replace(/gateway: .*/, `gateway: ${gateway}`)
    return { path, text: changed }
  })
  return parseAndValidateLab(sources, 'lab', renderers).problems.map(({ rule }) => rule)
}

test('a /32 or /128 address may have a gateway outside its subnet', () => {
  assert.equal(problemsWith('198.51.100.11/32', '198.51.100.1'), [])
  assert.equal(problemsWith('[198.51.100.11/32, "2001:db8:1::11/128"]', '[172.31.1.1, "2001:db8:ffff::1"]'), [])
})

test('a gateway is rejected if it is outside a wider subnet, of the other family, or the host itself', () => {
  assert.equal(problemsWith('198.51.100.11/26', '198.51.100.65'), ['gateway-outside-subnet'])
  assert.equal(problemsWith('198.51.100.11/32', '"2001:db8:ffff::1"'), ['gateway-outside-subnet'])
  assert.equal(problemsWith('198.51.100.11/32', '198.51.100.11'), ['gateway-is-self'])
})

test.run()
