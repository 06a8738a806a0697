/** The plan's sentences about a guest agree with its step. */
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Json } from '../../renderers/renderer.ts'
import { listChangedLines, type ChangedLine } from '../../renderers/shared/guests/changes.ts'
import { describeGuestKeyWithoutArticle, parseGuestLines } from '../../renderers/shared/guests/keys.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { everydayLab, planEdit } from '../review/everyday-lab.ts'

type Keys = Readonly<Record<string, unknown>>

const network = (vlan: number) => ({ carrier: 'physical', subnets: [`10.${vlan}.0.0/24`], bridge: 'vmbr0', vlan })
const toLab = (guest: Keys | null) => ({
  'lab.yaml': everydayLab['lab.yaml']!,
  'networks.yaml': { ...(everydayLab['networks.yaml'] as object), dmz: network(20), cams: network(30) },
  'nodes/pve1.yaml': everydayLab['nodes/pve1.yaml']!,
  'services/proxmox.yaml': { version: 9 },
  ...(guest && {
    'guests/gate.yaml': { vmid: 150, node: 'pve1', ...(guest['type'] === 'vm' && { os: 'other' }), ...guest } as Json,
  }),
})

function plan(from: Keys | null, to: Keys) {
  const { result, effects, before, after } = planEdit(toLab(from), toLab(to))
  const steps = result.kind === 'refused' ? null : result.rollout.waves.flat()
  const readLines = ({ hosts }: LabRendering) => {
    const entries = hosts['pve1']?.parts.find(({ id }) => id === 'proxmox.guest.gate')?.files[0]?.entries ?? {}
    return parseGuestLines(Object.values(entries).join(''))
  }
  return {
    result,
    isRebooted: steps?.some(({ restarts }) => restarts !== undefined),
    text: effects.map(({ detail }) => detail).join(' '),
    lines: listChangedLines(readLines(before), readLines(after)),
  }
}

const lan = '192.0.2.150'
const iso = { iso: 'local:iso/firewall.iso' }
const image = { image: 'local:import/system.qcow2' }
const vm = (create: Keys, addresses: Keys, keys: Keys = {}) => ({ type: 'vm', addresses, create, ...keys })

test('a removed NIC is named, and reboots only a VM that has a cloud-init drive or cannot unplug it', () => {
  const remove = (create: Keys) => plan(vm(create, { lan, dmz: '10.20.0.1' }), vm(create, { lan })).text
  const [reboots, loses] = [
    'gate reboots to apply its new settings.',
    'gate is disconnected from dmz on vmbr0/20, and loses that NIC.',
  ]
  const own = 'Without a cloud-init drive it sets its own addresses'
  assert.equal([image, iso, { ...iso, options: { hotplug: 'disk' } }].map(remove), [
    `${reboots} ${loses}`,
    `${loses} ${own}, and is not rebooted.`,
    `${reboots} ${loses} ${own}.`,
  ])
})

for (const [create, keys, reboots, ending] of [
  [iso, {}, false, 'own addresses, and is not rebooted.'],
  [iso, { memory: '3GiB' }, true, 'it sets its own addresses.'],
  [{ existing: true }, {}, true, 'own addresses, and the deployment skips the reboot.'],
  [{ iso: 'local:iso/nocloud-amd64.iso' }, {}, true, 'address 192.0.2.151/24 instead of 192.0.2.150/24 in lan.'],
  [image, {}, true, 'address 192.0.2.151/24 instead of 192.0.2.150/24 in lan.'],
] as const)
  test(`a new address for a VM with ${JSON.stringify({ ...create, ...keys })}: ${ending}`, () => {
    const { text, isRebooted } = plan(vm(create, { lan }), vm(create, { lan: '192.0.2.151' }, keys))
    assert.equal([isRebooted, text.slice(-ending.length)], [reboots, ending])
  })

test('the plan says which network becomes which NIC, and what number a later NIC gets', () => {
  const addresses = { lan, dmz: '10.20.0.1', cams: '10.30.0.1' }
  for (const create of [iso, { clone: 9000 }]) {
    const { text, result } = plan(null, vm(create, addresses))
    for (const shown of [text, JSON.stringify(result)])
      assert.match(shown, 'net0 is in cams, net1 is in dmz, net2 is in lan')
  }
  assert.not.match(plan(null, vm(iso, { lan })).text, 'net0')
  const two = vm(image, { lan, dmz: '10.20.0.1' })
  assert.match(plan(two, vm(image, addresses)).text, 'A new NIC gets the lowest free number')
  const { text } = plan(two, vm(image, { lan, cams: '10.30.0.1' }))
  assert.ok(text.endsWith('disconnected from dmz on vmbr0/20, and reuses that NIC for cams on vmbr0/30.'), text)
})

test('a mount is to be moved only if its storage differs from the one that it was on', () => {
  const container = (storage: string, own?: string) => ({
    type: 'lxc',
    addresses: { lan },
    create: { storage, mounts: { '/srv': { disk: '1GiB', ...(own && { storage: own }) } } },
  })
  assert.not.match(plan(container('slow'), container('fast', 'slow')).text, '/srv')
  assert.match(
    plan(container('slow'), container('fast', 'fast')).text,
    'gate has its disk at /srv on slow, and quorate does not move disks',
  )
})

const one = fc.constantFrom
const some = (model: Record<string, fc.Arbitrary<unknown>>) =>
  fc.record(model, { requiredKeys: [], noNullPrototype: true })
const nic = (vlan: number) =>
  one<unknown>(`10.${vlan}.0.1`, `10.${vlan}.0.2`, 'dhcp', {
    address: `10.${vlan}.0.1`,
    mac: `BC:24:11:00:00:${vlan}`,
    options: { rate: 5 },
  })
const disk = one({ disk: '4GiB' }, { disk: '4GiB', backup: false }, { disk: '5GiB', options: { replicate: false } })
const common = {
  memory: one('2GiB', '3GiB'),
  tags: one(['a'], ['a', 'b']),
  dmz: nic(20),
  cams: nic(30),
  cores: one(1, 2),
  disk: one('8GiB', '9GiB'),
  boot: fc.boolean(),
  order: one(1, 2),
  startDelay: one(10),
  restart: one(true, true, false),
}
const models = {
  vm: {
    ...common,
    cpu: one('host', 'kvm64'),
    machine: one('q35', 'pc-q35-9.0'),
    tpm: fc.boolean(),
    diskOptions: one<object>({ ssd: true }, { mbps: 5 }),
    disks: fc.record({ scsi1: disk }, { noNullPrototype: true }),
    cdroms: one({ ide0: 'none' }, { ide0: 'local:iso/a.iso' }),
    pci: one([{ address: '01:00' }], [{ address: '01:00', romBar: false }]),
    usb: one<object>([{ id: '1a86:7523' }], [{ port: '1-2' }]),
    options: one<object>({ balloon: 0 }, { cpulimit: 1 }),
  },
  lxc: {
    ...common,
    swap: one('1GiB', '2GiB'),
    features: one(['nesting'], ['keyctl', 'nesting'], ['mknod']),
    mounts: fc.record({ '/srv': disk }, { noNullPrototype: true }),
    bindMounts: one({ '/media': { source: '/tank/a' } }, { '/media': { source: '/tank/b' } }),
    devices: one<object>({ '/dev/kfd': {} }, { '/dev/kfd': { gid: 4 } }),
    options: one<object>({ tty: 1 }, { cpulimit: 1 }),
  },
}

/** Pairs that differ in `key`, and perhaps in one more key. */
function generatePairs(type: 'vm' | 'lxc', sources: readonly Keys[], key: string) {
  const model = models[type]
  const toGuest = (source: Keys, { memory, tags, dmz, cams, ...create }: Keys) =>
    JSON.parse(
      JSON.stringify({ type, memory, tags, addresses: { lan, dmz, cams }, create: { ...source, ...create } }),
    ) as Keys
  return fc
    .tuple(one(...sources), some(model), some(model), fc.subarray(Object.keys(model), { maxLength: 1 }))
    .filter(([, old, other]) => old[key] !== other[key])
    .map(([source, old, other, more]) => {
      const next = { ...old, ...Object.fromEntries([key, ...more].map((each) => [each, other[each]])) }
      return [toGuest(source, old), toGuest(source, next)] as const
    })
}

const seed = Number(process.env['QUORATE_SEED'] ?? 95)
const pairArbitraries = [
  ...Object.keys(models.vm).map((key) => generatePairs('vm', [iso, image, { existing: true }], key)),
  ...Object.keys(models.lxc).map((key) => generatePairs('lxc', [{}], key)),
  ...['dmz', 'cams', 'dmz', 'cams'].map((key) => generatePairs('vm', [iso], key)),
]

/** Any of these texts mentions the line. An option that goes with its hardware is mentioned by that hardware's name. */
function listMentions({ key, kind, name, owner, old, next }: ChangedLine): readonly string[] {
  if (owner !== undefined) return [next === undefined ? owner.name || 'root disk' : `${name}=${next}`]
  if (key.startsWith('card/') && old !== undefined && next !== undefined) {
    const edited = next.split(',').filter((option) => !old.split(',').includes(option))
    return edited.length === 0 ? ['loses the'] : edited.map((option) => option.replace(/.*=/, ''))
  }
  if (key.startsWith('card/') && next !== undefined) return [`(${next.replaceAll(/[,=]/g, ' ')})`]
  if (kind.holdsData === true) return [name || describeGuestKeyWithoutArticle(key), 'tpmstate0']
  const words: Keys = { cores: 'core', features: 'feature', startup: 'order: ', onboot: 'boot', tags: 'the tag' }
  const label =
    name === ''
      ? (words[key] as string | undefined)
      : key.startsWith('usb/') || key.startsWith('pci/')
        ? undefined
        : name
  return [label ?? describeGuestKeyWithoutArticle(key), ...(key === 'startup' ? ['for order', 'start'] : [])]
}

test('a sentence says that a guest reboots, or does not, exactly as its step does, and mentions each changed line', async () => {
  const samples = pairArbitraries.map((arbitrary, index) => fc.sample(arbitrary, { seed: seed + index, numRuns: 3 }))
  const pairs = (await Promise.all(samples)).flat()
  const seen = new Set<string>()
  for (const [from, to] of pairs) {
    const { text, isRebooted, lines } = plan(from, to)
    if (isRebooted === undefined) continue
    const context = `${JSON.stringify([from, to])}: ${text}`
    assert.is(text.includes('gate reboots'), isRebooted, context)
    assert.not(isRebooted && text.includes('is not rebooted'), context)
    if (lines.length === 0) assert.not.match(text, /gate (?:gets|loses|keeps|is)/, context)
    for (const line of lines) {
      assert.ok(
        listMentions(line).some((mention) => text.includes(mention)),
        `${line.key} in ${context}`,
      )
      seen.add(line.key.replace(/\/.*/, ''))
    }
    seen.add(text.includes('is not rebooted') ? 'is not rebooted' : `${isRebooted}`)
  }
  const kinds =
    'bind card cdrom cores cpu device disk drive features mac machine memory mount onboot option pci startup swap tags usb'
  assert.equal(
    [...kinds.split(' '), 'true', 'false', 'is not rebooted'].filter((each) => !seen.has(each)),
    [],
  )
})

test.run()
