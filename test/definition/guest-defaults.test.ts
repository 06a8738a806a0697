/** guest-defaults.yaml: what a guest inherits, and where errors point. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import { describeProxmoxChangeImpact } from '../../renderers/proxmox/effects/effects.ts'
import { runExplainCommand } from '../../scripts/commands/explain.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { assertContract } from '../contracts/contract.ts'
import { guestLabFiles } from '../deployment/labs/guest-lab.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'

function load(defaults: string | null, ...guests: readonly string[]) {
  const files = guests.map((keys, index) => {
    const guest = { type: 'lxc', vmid: 200 + index, node: 'pve1', addresses: { public: `192.0.2.${200 + index}` } }
    return { path: `guests/g${index}.yaml`, text: JSON.stringify({ ...guest, ...(parse(`{ ${keys} }`) as object) }) }
  })
  const base = Object.entries(guestLabFiles).filter(([path]) => !/^(?:guests|services|networks)\b/.test(path))
  const more = [
    [
      'networks.yaml',
      `${guestLabFiles['networks.yaml']}other: { carrier: physical, subnets: [10.8.0.0/24], bridge: vmbr1 }`,
    ],
    ['services/proxmox.yaml', 'version: 9'],
    ...(defaults === null ? [] : [['guest-defaults.yaml', defaults]]),
  ]
  return parseAndValidateLab(
    [...[...base, ...more].map(([path = '', text = '']) => ({ path, text })), ...files],
    '',
    renderers,
  )
}

const listProblems = (...files: Parameters<typeof load>) =>
  load(...files)
    .problems.filter(({ file, severity }) => severity === 'error' || file === 'guest-defaults.yaml')
    .map(({ rule, file, line }) => `${rule} ${file}:${line}`)
const url = 'url: "https://example.com/a.img"'
const [short, long] = [`{ ${url}, sha256: ${'a'.repeat(64)} }`, `{ ${url}, sha512: ${'a'.repeat(128)} }`]

// Each row has the defaults, the guest, and the same guest without defaults.
for (const [title, defaults, own, expected] of [
  [
    "the guest's own values override tag defaults, which override type defaults",
    'lxc: { memory: 1GiB, create: { cores: 1, order: 1 } }\ntags: { a: { memory: 2GiB, create: { cores: 2 } } }',
    'tags: a, create: { cores: 3 }',
    'tags: [a], memory: 2GiB, create: { cores: 3, order: 1 }',
  ],
  [
    'maps merge and lists replace',
    'lxc: { create: { features: [fuse], mounts: { /a: { backup: false } } } }',
    'create: { features: [keyctl], mounts: { /a: { disk: 1GiB } } }',
    'create: { features: [keyctl], mounts: { /a: { disk: 1GiB, backup: false } } }',
  ],
  [
    'null removes a default',
    'lxc: { memory: 1GiB, create: { options: { tty: 1 } } }\ntags: { a: { memory: null } }',
    'tags: [a], create: { options: { tty: null } }',
    'tags: [a], create: {}',
  ],
  [
    'defaults add neither "create" nor a NIC to a guest',
    'lxc: { create: { cores: 1 }, addresses: { other: { vlan: 2 } } }',
    '',
    '',
  ],
  [
    'a guest\'s "clone" replaces a default "image"',
    `vm: { create: { image: ${short} } }`,
    'type: vm, create: { clone: 900 }',
    'type: vm, create: { clone: 900 }',
  ],
  [
    "a guest's image download replaces the default one instead of merging with it",
    `vm: { create: { image: ${short} } }`,
    `type: vm, create: { image: ${long} }`,
    `type: vm, create: { image: ${long} }`,
  ],
  [
    'a NIC inherits options',
    'lxc: { addresses: { public: { options: { rate: 5 } } } }',
    'create: {}',
    'create: {}, addresses: { public: { address: 192.0.2.200, options: { rate: 5 } } }',
  ],
  ['a file of comments has no defaults', '# lxc: { memory: 1GiB }\n', '', ''],
] as const)
  test(title, () => {
    assert.equal(listProblems(defaults, own), [])
    assert.equal(load(defaults, own).lab, load(null, expected).lab)
  })

test('conflicting defaults of two tags are an error, unless the guest sets the value', () => {
  const defaults =
    'tags:\n  a: { memory: 1GiB, create: { clone: 900 } }\n  b: { memory: 2GiB, create: { existing: true } }'
  const error = 'defaults-disagree guest-defaults.yaml:3'
  assert.equal(listProblems(defaults, 'tags: [a, b], create: {}'), [error, error])
  assert.equal(listProblems(defaults, 'tags: [a, b], memory: 3GiB, create: { clone: 901 }'), [])
})

test('keys that identify a guest are not allowed as defaults', () => {
  for (const keys of [
    'vmid: 300',
    'tags: [a]',
    'addresses: { public: dhcp }',
    'addresses: { public: { mac: "02:00:00:00:00:01" } }',
    'create: { nodeDisks: { scsi1: { device: /dev/disk/by-id/a } } }',
  ])
    assert.equal(listProblems(`vm: { ${keys} }`, ''), ['default-not-allowed guest-defaults.yaml:1'])
})

test('an error points to the line of the default, once, and also if no guest uses it', () => {
  assert.equal(
    listProblems('lxc:\n  create:\n    options:\n      force: 1', 'create: { options: { tty: 1 } }', 'create: {}'),
    ['option-refused guest-defaults.yaml:4'],
  )
  assert.equal(listProblems('vm:\n  memroy: 1GiB', ''), ['unknown-key guest-defaults.yaml:2'])
  assert.equal(listProblems('tags:\n  wbe: { memory: 1GiB }', 'tags: [web]'), ['defaults-unused guest-defaults.yaml:2'])
})

test('defaults for a network that does not exist, or for a tag that no guest has, are reported', () => {
  const listHelps = (defaults: string) =>
    load(defaults, 'tags: [web]').problems.flatMap(({ rule, help }) => (rule === 'defaults-unused' ? [help] : []))
  assert.equal(listHelps('lxc: { addresses: { pubilc: { vlan: 5 } } }'), ['did you mean "public"?'])
  assert.equal(listHelps('tags: { web: { addresses: { dmz: { vlan: 5 } } } }'), [
    'add it to networks.yaml, or remove these defaults',
  ])
  assert.equal(listHelps('vm: { addresses: { public: { vlan: 5 } } }'), [])
  assert.equal(listHelps('tags: { 24.10: { memory: 1GiB } }'), [
    "add  tags: ['24.10']  to a guest, or remove these defaults",
  ])
})

test('the review names each container that a changed default affects', () => {
  const guests = [...Array.from({ length: 9 }, () => 'create: {}'), 'create: { cores: 1 }']
  const [before, after] = [1, 2].map((cores) => load(`lxc: { create: { cores: ${cores} } }`, ...guests).lab!)
  assert.equal(
    describeProxmoxChangeImpact(before!, after!).map(({ detail }) => detail),
    guests.slice(1).map((_, index) => `g${index} gets 2 CPU core(s).`),
  )
})

test('explain prints a guest with the origin of each default', async () => {
  const explain = async (json: boolean) => {
    const { printed, terminal } = recordingTerminal()
    await runExplainCommand(
      { lab: join(repositoryRoot, 'docs/examples/benchmark'), json, positionals: ['kube1'] },
      terminal,
    )
    return printed.out
  }
  assert.match(await explain(false), /^vmid: 111\n[^]*^ {2}cores: 4 # from tags.kubernetes$/m)
  assertContract('explain', JSON.parse(await explain(true)))
})

test("the editor's schema validates the defaults, and accepts null", () => {
  const ajv = new Ajv2020({ strict: false }).addSchema(
    JSON.parse(readFileSync(join(repositoryRoot, 'lab.schema.json'), 'utf8')) as object,
    'lab',
  )
  const isValid = (lxc: object) => ajv.validate('lab#/$defs/guest-defaults', { lxc })
  assert.equal([{ backup: null, create: { cores: null } }, { create: { cores: 'x' } }, { vmid: 100 }].map(isValid), [
    true,
    false,
    false,
  ])
})

test.run()
