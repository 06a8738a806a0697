/** What `check` and the review say about the options of disks and NICs, ID maps, and disks of the node. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import { describeProxmoxChangeImpact } from '../../renderers/proxmox/effects/effects.ts'
import { planGuestCreation } from '../../renderers/proxmox/guests/create-commands.ts'
import { listConfiguredNodeTies } from '../../renderers/shared/guests/node-ties.ts'
import { buildSshRoute } from '../../scripts/lib/bundle/ssh-route.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { guestLabFiles } from '../deployment/labs/guest-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'

function load(type: string, create: string, more = '') {
  const source = type === 'vm' ? { image: 'local:import/a.qcow2' } : {}
  const guest = {
    type,
    vmid: 110,
    node: 'pve1',
    addresses: { public: '192.0.2.110' },
    create: { ...source, ...(parse(`{ ${create} }`) as object) },
    ...(parse(`{ ${more} }`) as object),
  }
  const files = {
    ...guestLabFiles,
    'networks.yaml': `${guestLabFiles['networks.yaml']}other: { carrier: physical, subnets: [10.9.0.0/24], bridge: vmbr9 }\n`,
    'nodes/pve2.yaml':
      'id: 2\naddresses: { public: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 }, other: { port: eno1.9, address: 10.9.0.2 } }\n',
    'guests/wiki.yaml': JSON.stringify(guest),
    'services/proxmox.yaml':
      'version: 9\nstorage: { tank: { zfspool: tank, content: [images, rootdir] }, thick: { lvm: data, content: [images, rootdir] } }\n',
  }
  return parseAndValidateLab(labValuesToSources(files), '', renderers)
}

const survives = 'survives: { node: 15m }'
const nic = (keys: string) => `addresses: { public: { address: 192.0.2.110, ${keys} } }`
const disk = '{ device: /dev/disk/by-id/a }'

for (const [type, create, more, expected] of [
  ['vm', 'diskOptions: { discard: on, ssd: true }', nic('bridge: vmbr1, vlan: 10, options: { trunks: 1;2 }'), ''],
  ...['file', 'import-from', 'media', 'shared', 'size', 'format', 'bps'].map((name) => [
    'vm',
    `diskOptions: { ${name}: 1 }`,
    '',
    'error option-refused',
  ]),
  ['vm', 'diskOptions: { serial: "a,file=/dev/sda" }', '', 'error malformed'],
  ['vm', 'diskOptions: { newer_option: 1 }', '', 'warning option-unknown'],
  ['vm', 'diskOptions: { cache: unsafe }', '', 'warning option-risky'],
  ['vm', 'diskOptions: { snapshot: yes }', '', 'warning option-risky'],
  ['vm', 'diskOptions: { backup: off }', '', 'warning option-risky'],
  ['vm', 'diskOptions: { replicate: no }', survives, 'error option-breaks-guest'],
  ['vm', 'diskOptions: { iothread: 1 }, options: { scsihw: lsi }', '', 'warning no-effect'],
  ['vm', 'diskOptions: { iothread: 1 }, bootDisk: sata0', '', 'error option-refused'],
  ['vm', '', nic('options: { link_down: true }'), 'error option-breaks-guest'],
  ['vm', '', nic('vlan: 9'), 'error nic-conflict'],
  ['vm', `nodeDisks: { scsi1: ${disk} }`, survives, 'error survives-tied-to-node'],
  ['vm', `nodeDisks: { scsi1: ${disk}, scsi2: ${disk} }`, '', 'error device-listed-twice'],
  ['vm', 'cdroms: { scsi0: none }', '', 'error disk-slot-taken'],
  ['vm', 'cdroms: { ide0: local:iso/a.iso }', survives, 'warning survives-with-iso'],
  ['lxc', 'devices: { /dev/net/tun: {}, /dev/fuse: {} }', survives, ''],
  ['lxc', 'mounts: { /a: { disk: 1GiB, storage: thick } }', survives, 'error survives-without-copies'],
  ['lxc', 'idmap: [u 1000 0 1]', '', 'error idmap-invalid'],
  ['lxc', 'idmap: [u 1000 100005 1]', '', 'error idmap-invalid'],
])
  test(`${type} with ${create} ${more}: ${expected || 'accepted'}`, () => {
    const problems = load(type!, create!, more).problems.filter(
      ({ file, rule }) => file.includes('wiki') && !/gateway|watchdog|^ha-/.test(rule),
    )
    assert.is([...new Set(problems.map(({ severity, rule }) => `${severity} ${rule}`))].join(), expected)
  })

test('the review explains risky disk options and features, and that an existing ID map is kept', () => {
  const describe = (type: string, before: string, after: string) =>
    describeProxmoxChangeImpact(load(type, before).lab!, load(type, after).lab!)
      .map(({ detail }) => detail)
      .join(' ')
  assert.match(
    describe('vm', 'diskOptions: { ssd: 1 }', 'diskOptions: { snapshot: 1 }'),
    /default for ssd of the disk scsi0.*writes to it are lost/,
  )
  assert.match(describe('lxc', '', 'features: [mknod], idmap: [u 1 1 1]'), /keeps its lxc.idmap.*create device nodes/)
})

test('a new disk gets discard only on thin storage', () => {
  const hasDiscard = (storage: string) =>
    JSON.stringify(planGuestCreation(load('vm', `storage: ${storage}`).lab!)).includes('discard=on')
  assert.equal(['tank', 'thick'].map(hasDiscard), [true, false])
})

test('quorate logs in to a VM as its cloud-init user', () => {
  const lab = load('vm', 'options: { ciuser: admin }').lab!
  assert.is(buildSshRoute(lab, lab.hosts['wiki']!).user, 'admin')
})

test('/dev/net/tun and /dev/fuse do not prevent a migration', () => {
  const settings = ['/dev/net/tun,gid=1', 'path=/dev/fuse', '/dev/kvm'].map((value, index) => ({
    key: `dev${index}`,
    value,
    line: '',
  }))
  assert.equal(listConfiguredNodeTies(settings), [{ key: 'dev2', isMapped: false }])
})

test.run()
