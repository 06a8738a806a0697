/** The exact files and notes of `pull`, without hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { describeDrift } from '../../scripts/lib/procedures/status/drift.ts'
import { formatRedactedConfigEntries } from '../../scripts/lib/hosts/state/shared-entries.ts'
import { formatDriftReport } from '../../scripts/lib/review/text/lab-state-text.ts'
import { guestConfigPath, importNodeWithGuests } from './guest-configs.ts'
import { inspect, listDeployedChanges, listDrift, loadLab, pull, type Texts } from './pull-bench.ts'

const file = 'guests/wiki.yaml'
const head = 'type: lxc\nvmid: 110\nnode: pve1\naddresses: { lan: dhcp }\n'
const loadContainer = (rest: string, more: Texts = {}) => loadLab({ [file]: head + rest, ...more })
const container = (lines: string, size = '8G') => ({
  [guestConfigPath('lxc', 110)]:
    `${lines}hostname: wiki\nnet0: name=eth0,bridge=vmbr0,ip=dhcp\nostype: debian\nrootfs: local-lvm:vm-110-disk-0,size=${size}\n`,
})
const loadVm = (create: string, address = 'dhcp') =>
  loadLab({ [file]: `${head.replace('lxc', 'vm').replace('dhcp', address)}create: { existing: true${create} }\n` })
const vm = (lines: string, nic = '') => ({
  [guestConfigPath('vm', 110)]: `name: wiki\nnet0: virtio=BC:24:11:00:00:01,bridge=vmbr0${nic}\n${lines}`,
})

test('notes of several lines become a block scalar, and the comments stay', () => {
  const block = '    description: |-\n      # Wiki: 1\n\n        - a\n'
  for (const [before, after] of [
    [
      'create: { swap: 512MiB, options: { description: Wiki } } # why\n',
      `create: # why\n  swap: 512MiB\n  options:\n${block}`,
    ],
    [
      'create:\n  options:\n    description: | # why\n      Wiki\n      old\n    # below\n',
      `create:\n  options:\n${block.replace('|-', '|- # why')}    # below\n`,
    ],
    // This comment would become a line of the notes.
    [
      'create:\n  options:\n    description: Wiki\n      # below\n',
      'create:\n  options:\n    description: "# Wiki: 1\\n\\n  - a"\n      # below\n',
    ],
  ] as const)
    assert.is(
      pull(loadContainer(before), container('#%23 Wiki%3A 1\n#\n#  - a\nswap: 512\n')).written[file],
      head + after,
    )
})

test('notes that the lab does not set stay on the guest, without a word from pull', () => {
  const onNode = container('#Wiki\n#\n#Password%3A hunter2\n')
  const { sources, remarks } = importNodeWithGuests(onNode)
  assert.not.match(sources.find(({ path }) => path === file)!.text, 'description')
  assert.match(remarks.map(({ message }) => message).join(), 'description')
  const { written, notes } = pull(loadContainer('create: { swap: 512MiB }\n'), container('#Token%3A a\nswap: 512\n'))
  assert.equal([written, notes], [{}, []])
})

test('notes are pulled, unless they may contain a secret', () => {
  const pullNotes = (notes: string) =>
    pull(loadContainer('create:\n  options:\n    description: Wiki\n'), container(notes))
  assert.match(pullNotes('#Wiki\n#\n#caf%C3%A9%3A 100%25\n').written[file]!, '|-\n      Wiki\n\n      café: 100%\n')
  for (const secret of ['%23 Password hunter2', '**Token**%3A hunter2', 'PW%3A hunter2', 'Login%3A admin / hunter2']) {
    const { written, notes } = pullNotes(`#Wiki\n#${secret}\n`)
    assert.equal(written, {})
    assert.match(notes.join(), 'it may contain a secret')
  }
})

test('a secret in notes or in an option is shown neither by pull nor in the diff of a deployment', () => {
  const lab = loadContainer('create: { options: { description: Wiki, entrypoint: app } }\n')
  const { written, left, notes } = pull(lab, container('#password%3A hunter2\nentrypoint: app --password=hunter2\n'))
  assert.equal([written, left.length, notes.length], [{}, 2, 2])
  const diff = formatRedactedConfigEntries({ by: 'keys' }, 'description: a hunter2\n', new Set(['description']))
  assert.not.match([...left, ...notes, diff].join(), 'hunter2')
})

test('a disk that is not a whole number of GiB keeps its line, and drift does not offer to shrink it', () => {
  const lab = loadContainer('create:\n  disk: 3GiB # slow\n', {
    'guest-defaults.yaml': 'lxc: { create: { disk: 2GiB } }',
  })
  const { written, notes } = pull(lab, container('', '4608M'))
  assert.equal(
    [written, ...notes],
    [
      {},
      'create.disk of wiki is not pulled: it has 4608MiB, and the lab takes only whole GiB; round it up and pull again; on pve1, run: pct resize 110 rootfs 5G',
    ],
  )
  const report = formatDriftReport({
    format: 1,
    lab: 'home',
    hosts: {},
    ...describeDrift(inspect(lab, container('', '4608M')), lab.rendering),
  })
  assert.match(report, 'run: quorate pull\na disk that has grown cannot shrink again\n')
})

test('what the lab lacks of a guest is noted only if the guest was edited, or is named', () => {
  const lab = loadContainer('create: {}\n')
  const onNode = container('mp0: tank:subvol-110-disk-1,mp=/a,size=1536M\nnet1: name=eth1,bridge=vmbr5\ntags: pve1\n')
  const count = (settings: object) => pull(lab, onNode, settings).notes.filter((note) => note.includes('wiki')).length
  assert.equal([{ isUntouched: true }, {}, { isUntouched: true, guests: ['wiki'] }].map(count), [0, 3, 3])
})

test('a path keeps the spelling that the file has', () => {
  const create = (more: string) => `create:\n  bindMounts:\n    /srv/: { source: /tank/a/${more} }\n`
  const { written } = pull(loadContainer(create('')), container('mp0: /tank/a,mp=/srv,ro=1\nmp1: /b/,mp=/books/\n'))
  assert.is(written[file], `${head}${create(', readOnly: true')}    /books: { source: /b }\n`)
})

test('an edit that is not deployed yet stays, in a disk and in a list of devices', () => {
  const loadMount = (size: string) => loadContainer(`create: { mounts: { /srv: { disk: ${size} } } }\n`)
  const onNode = container('mp0: local-lvm:vm-110-disk-1,mp=/srv,backup=1,size=2G\n')
  assert.equal(pull(loadMount('2GiB'), onNode, { working: loadMount('3GiB') }).written, {})
  const { written } = pull(loadVm(''), vm('usb0: host=1-2\n'), { working: loadVm(', usb: [{ port: 3-4 }]') })
  assert.match(written[file]!, 'usb: [{ port: 3-4 }, { port: 1-2 }]')
})

test('a VM without cloud-init keeps the address that only the lab knows', () => {
  const lab = loadVm('', '192.0.2.110')
  assert.equal(pull(lab, vm('')).written, {})
  assert.match(pull(lab, vm('', ',mtu=1400')).written[file]!, '{ address: 192.0.2.110, options: { mtu: 1400 } }')
})

test("a setting from the service's file is not written to the guest's file", () => {
  const lab = loadContainer('create: {}\n', { 'services/proxmox.yaml': 'version: 9\nguests: { wiki: { boot: true } }' })
  const { written, notes } = pull(lab, container(''), { guests: ['wiki'] })
  assert.equal(written, {})
  assert.match(notes.join(), 'create.boot of wiki is not pulled: it is set under "guests" in services/proxmox.yaml')
})

const service = `version: 9
datacenter: { keyboard: de }
storage:
  safe: { dir: /mnt/safe, content: [backup], nodes: [pve1] }
users:
  anna@pve: { comment: Anna, email: anna@example.com }
`
const cluster = {
  '/etc/pve/datacenter.cfg': 'keyboard: de\n',
  '/etc/pve/storage.cfg': 'dir: safe\n\tpath /mnt/safe\n\tcontent backup\n\tnodes pve1\n',
  '/etc/pve/user.cfg': 'user:root@pam:1:0::::::\nuser:anna@pve:1:0:::anna@example.com:Anna::\n',
}
const serviceLab = loadLab({ 'services/proxmox.yaml': service })
const editCluster = (old: string, next: string) =>
  Object.fromEntries(Object.entries(cluster).map(([path, text]) => [path, text.replace(old, next)]))

test('a storage, account or datacenter option that is not pulled keeps its keys, and is named', () => {
  assert.equal([listDrift(serviceLab, cluster), pull(serviceLab, cluster).notes], [[], []])
  for (const [old, next, said] of [
    ['nodes pve1', 'nodes pve9', /nodes of storage safe is not pulled: .*; change it in Proxmox VE/],
    ['/mnt/safe', '/mnt/my safe', /path of storage safe is not pulled/],
    [':Anna:', `:${'a'.repeat(501)}:`, /comment of user anna@pve is not pulled: .*500/],
    ['anna@example.com', "o'hara@example.com", /email of user anna@pve is not pulled/],
    ['user:root', 'user:b#b@pve:1:0::::::\nuser:root', /user b#b@pve is not pulled/],
    ['keyboard: de', 'keyboard: fr', /datacenter: keyboard is fr, the lab says de \(--override /],
  ] as const) {
    const { written, notes, left } = pull(serviceLab, editCluster(old, next))
    assert.equal(written, {}, next)
    assert.match([...notes, ...left].join('\n'), said)
  }
})

test('one text of a user is pulled although the lab cannot hold another', () => {
  const onNode = editCluster(':::anna@example.com:Anna:', `:${'a'.repeat(501)}::anna@example.com:Caf%C3%A9%3A 1:`)
  const { after } = pull(serviceLab, onNode)
  assert.is(after.files['services/proxmox.yaml'], service.replace('Anna', "'Café: 1'"))
  assert.equal([listDrift(after, onNode), listDeployedChanges(serviceLab, after, onNode)], [[], []])
})

test.run()
