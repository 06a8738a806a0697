/** `import` describes or reports what it finds, and keeps what `init` has written. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { keepEarlierSettings } from '../../scripts/lib/inventory/lab-folder.ts'
import { guestConfigPath, importNodeWithGuests } from './guest-configs.ts'

const config =
  'hostname: wiki\nnet0: name=eth0,bridge=vmbr0,ip=10.0.1.50/24\nostype: debian\nrootfs: tank:subvol-100-disk-0,size=8G\nunprivileged: 1\n'
const storage = { '/etc/pve/storage.cfg': 'dir: safe\n\tpath /safe\n\tcontent backup\n\tprune-backups keep-last=3\n' }

function importNode(texts: Record<string, string>) {
  const { sources, remarks, files, definition } = importNodeWithGuests({
    [guestConfigPath('lxc', 100)]: config,
    ...texts,
  })
  assert.equal(
    [
      definition.errors,
      files.filter(({ path, same }) => path.startsWith('/etc/pve/') && !['bytes', 'meaning'].includes(same)),
    ],
    [[], []],
  )
  const read = (path: string) =>
    parse(sources.find((each) => each.path === path)?.text ?? '{}') as Record<string, unknown>
  return { read, report: remarks.map(({ message }) => message).join('\n') }
}

test("each line of a guest's configuration appears in its lab file or in the report", () => {
  const describe = (text: string) => {
    const { read, report } = importNode({ [guestConfigPath('lxc', 100)]: text })
    return JSON.stringify([read('guests/wiki.yaml'), report])
  }
  const lines = [
    '#Notes',
    'tags: a',
    'tags: A.b',
    'startup: up=3',
    'arch: arm64',
    'hostname: wiki.example.com',
    'swap: 0',
    'features: mknod=1',
    'lxc.cap.drop: a',
    'unused0: tank:a',
  ]
  const options = ['firewall=1', 'trunks=2', 'link_down=1', 'hwaddr=02:00:00:00:00:01', 'ip6=auto', 'mtu=1400']
  const plain = describe(config)
  for (const text of [
    ...lines.map((line) => `${config}${line}\n`),
    ...options.map((option) => config.replace('/24', `/24,${option}`)),
  ])
    assert.is.not(describe(text), plain, text)
})

test('a duplicate guest name gets the VMID as a suffix, and tags that would select hosts are not imported', () => {
  const { read, report } = importNode({
    [guestConfigPath('lxc', 108)]: `${config.replace('.50/', '.51/')}tags: all;prod;pve1;wiki\n`,
  })
  assert.equal(read('guests/wiki-108.yaml')['tags'], ['prod'])
  assert.match(report, 'the tag "all", the tag "pve1", the tag "wiki"')
})

test('a backup job is imported unchanged, and other jobs and storage settings are reported', () => {
  const job = (id: string, ...lines: string[]) => `vzdump: ${id}\n\t${['storage safe', ...lines].join('\n\t')}\n\n`
  const jobs =
    job('hourly', 'schedule hourly', 'all 1') +
    job('backup-1', 'schedule 2:30', 'vmid 100,900', 'mode stop', 'prune-backups keep-daily=3') +
    job('again', 'schedule 21:00', 'vmid 100')
  const { read, report } = importNode({ ...storage, '/etc/pve/jobs.cfg': jobs })
  assert.equal(
    [read('services/proxmox.yaml')['backups'], read('guests/wiki.yaml')['backup']],
    [{ storage: 'safe', at: '2:30', keep: { days: 3 }, jobs: { daily: 'backup-1' } }, 'daily'],
  )
  assert.match(
    report,
    /"safe" keeps .*: prune-backups\n.*"hourly" is left.*\n.*"backup-1" keeps .*: mode\n.*"again" is left/,
  )
})

test("a guest in the node's VLAN on Open vSwitch is in the node's network", () => {
  const interfaces =
    'auto mgmt\niface mgmt inet static\n address 10.0.1.11/24\n ovs_type OVSIntPort\n ovs_bridge vmbr0\n ovs_options tag=20\nauto vmbr0\niface vmbr0 inet manual\n ovs_type OVSBridge\n ovs_ports eno1 mgmt\n'
  const { read } = importNode({
    '/etc/network/interfaces': interfaces,
    [guestConfigPath('lxc', 100)]: config.replace('/24', '/24,tag=20'),
  })
  assert.equal(Object.values(read('networks.yaml')), [
    { carrier: 'physical', subnets: ['10.0.1.0/24'], bridge: 'vmbr0', vlan: 20 },
  ])
  assert.is(read('guests/wiki.yaml')['vmid'], 100)
})

test('a user named by e-mail address keeps its group', () => {
  const { read } = importNode({
    '/etc/pve/user.cfg': 'user:a@example.com@pve:1:0::::::\ngroup:ops:a@example.com@pve::\n',
  })
  assert.equal(read('services/proxmox.yaml')['groups'], { ops: { members: ['a@example.com@pve'] } })
})

test('import keeps the name, domain and settings that init wrote', () => {
  const earlier = 'name: home # mine\ndomain: example.com\npackages: install\nmanagement: { network: public }\n'
  const [file] = keepEarlierSettings([{ path: 'lab.yaml', text: 'name: lab\nmanagement: { network: lan }\n' }], earlier)
  assert.is(file?.text, earlier.replace('public', 'lan'))
})

test.run()
