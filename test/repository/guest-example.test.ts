/** The example guest of a new lab, once it is uncommented, with answers from options and from the servers. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import {
  deriveAnswersFromServers,
  collectInitAnswers,
  type InitCommandOptionValues,
} from '../../scripts/lib/repository/collect-answers.ts'
import { generateNewLabYamlFiles } from '../../scripts/lib/repository/lab-files.ts'
import type { VerifiedServer } from '../../scripts/lib/repository/server-facts/read-server-facts.ts'
import { renderLabFiles } from '../definition/valid-lab.ts'

async function renderExample(
  given: Partial<InitCommandOptionValues>,
  servers?: readonly VerifiedServer[],
  expectedRules: readonly string[] = [],
) {
  const read = servers && deriveAnswersFromServers(servers)
  const answers = await collectInitAnswers({ node: [], ...given }, 'lab', renderers, null, read)
  const files = generateNewLabYamlFiles(answers, renderers)
  const sources = Object.entries(files).map(([path, text]) => ({
    path,
    text: text.replace(/^# (?:title|type)[^]*^# create.*(?:\n#   .*)*/m, (settings) =>
      settings.replaceAll(/^# /gm, ''),
    ),
  }))
  const { lab, problems, secrets } = parseAndValidateLab(sources, 'lab', renderers)
  assert.equal(
    problems.map(({ rule }) => rule),
    expectedRules,
    JSON.stringify(given),
  )
  const { wiki: guest, docker: vm } = renderLab(lab!, renderers, secrets.fingerprints).rendering.guests ?? {}
  return { files, guest, vm, command: guest?.commands.flat().join(' ') ?? '' }
}

test('the example guest gets an address in the subnet that no node, gateway or quorum device uses', async () => {
  const many = Array.from({ length: 21 }, (_, index) => `pve${index}=198.51.100.${index + 11}/24`)
  const cases: readonly (readonly [Partial<InitCommandOptionValues>, string])[] = [
    [{ node: ['a=192.168.1.11/24,192.168.1.20'] }, 'gw=192.168.1.20,ip=192.168.1.21/24'],
    [{ node: ['a=192.168.1.11/24', 'b=192.168.1.20/24'], witness: '192.168.1.21' }, 'ip=192.168.1.22/24'],
    [{ node: ['a=192.168.1.253/24,192.168.1.252'] }, 'ip=192.168.1.251/24'],
    [{ node: ['a=10.0.5.2/29'] }, 'gw=10.0.5.1,ip=10.0.5.3/29'],
    [{ node: ['a=10.0.5.11/16'] }, 'gw=10.0.0.1,ip=10.0.5.20/16'],
    [{ node: ['a=fd00::11/64'] }, 'gw6=fd00::1,ip6=fd00::1a/64'],
    [{ node: many.slice(0, 1) }, 'gw=10.1.0.1,ip=10.1.0.20/24'],
    [{ node: many.slice(0, 3), guests: '10.1.0.0/29' }, 'ip=10.1.0.5/29'],
    [{ node: many }, 'ip=10.1.0.23/24'],
  ]
  for (const [given, nic] of cases) assert.match((await renderExample(given)).command, nic)
})

test('a LAN gets the gateway, so that the examples have only an address and the nodes get the same files', async () => {
  const { files } = await renderExample({ shape: 'lan', node: ['a=10.0.5.11/24', 'b=10.0.5.12/24,10.0.5.254'] })
  assert.match(files['networks.yaml'] ?? '', '  gateway: 10.0.5.254\n')
  for (const name of ['wiki', 'docker']) assert.match(files[`guests/${name}.yaml`] ?? '', /^# {3}lan: [\d.]+$/m)
  const renderHosts = (networks = '') => {
    const all = { ...files, 'networks.yaml': networks, 'services/interfaces.yaml': 'hosts: [nodes]' }
    return renderLabFiles(all).hosts
  }
  assert.equal(renderHosts(files['networks.yaml']), renderHosts(files['networks.yaml']?.replace(/ {2}gateway.*\n/, '')))
  assert.not.match((await renderExample({ node: ['a=198.51.100.11/24'] })).files['networks.yaml'] ?? '', 'gateway')
})

test('a full subnet gets no example', async () => {
  assert.is((await renderExample({ node: ['a=10.0.5.2/30'] })).files['guests/wiki.yaml'], undefined)
})

test('the example guest uses the storage that --storage names', async () => {
  for (const [storage, disks, templates] of [
    ['default', 'local-lvm', 'local'],
    ['local-zfs', 'local-zfs', 'local'],
    ['local-btrfs', 'local-btrfs', 'local-btrfs'],
    ['tank:zfspool', 'tank', 'local'],
  ] as const) {
    const { guest } = await renderExample({ node: ['a=192.168.1.11/24'], storage })
    assert.equal([guest?.storage, guest?.template?.storage], [disks, templates])
  }
})

const server: VerifiedServer = {
  name: 'a',
  platform: 'proxmox',
  dnsServers: ['192.168.1.20'],
  debian: 13,
  memoryMiB: 15_872,
  nic: 'enp2s0',
  bridge: 'vmbr2',
  mtu: 1500,
  addresses: ['192.168.1.11/24'],
  gateways: [{ address: '192.168.1.254', onLink: false }],
  warnings: [],
  storages: [{ id: 'local-zfs', type: 'zfspool', content: ['images', 'rootdir'] }],
  containerStorage: 'local-zfs',
  templateStorage: 'local',
  usedVmids: [110, 111],
  login: { address: '192.168.1.11', port: 22, user: 'root' },
  fingerprint: '',
  pins: '',
}
const other: VerifiedServer = {
  ...server,
  name: 'b',
  nic: 'nic0',
  addresses: ['192.168.1.12/24'],
  storages: [{ id: 'local-lvm', type: 'lvmthin', content: ['images', 'rootdir'] }],
  containerStorage: 'local-lvm',
}

test("the servers' facts decide the example's VMID, bridge, gateway and storage, and each node's settings", async () => {
  const { files, guest, command } = await renderExample({}, [server, other])
  assert.equal([guest?.vmid, guest?.storage], [112, 'local-zfs'])
  assert.match(command, 'bridge=vmbr2,gw=192.168.1.254,ip=192.168.1.21/24')
  assert.match(files['nodes/b.yaml'] ?? '', /memory: 15872MiB[^]*port: nic0/)
  assert.match(files['services/proxmox.yaml'] ?? '', /local-zfs:[^]*nodes: \[a\][^]*local-lvm:[^]*nodes: \[b\]/)
})

test('the example VM has its own VMID and address, and is valid with the download that its comment suggests', async () => {
  const { files, vm } = await renderExample({}, [{ ...server, usedVmids: [110, 112] }])
  assert.is(vm?.vmid, 113)
  assert.match(vm?.commands.flat().join(' ') ?? '', /import-from=local:import\/debian-13-.*ip=192\.168\.1\.22\/24/)
  const commented = files['guests/docker.yaml'] ?? ''
  const download = /image: \{.*\}/.exec(commented)?.[0].replace('URL', 'https://images.example.com/a.qcow2') ?? ''
  const text = commented
    .slice(commented.indexOf('# type:'))
    .replaceAll(/^# /gm, '')
    .replace(/image: .*/, download.replace('CHECKSUM', 'a'.repeat(128)))
  const sources = Object.entries({ ...files, 'guests/docker.yaml': text }).map(([path, own]) => ({ path, text: own }))
  const { lab, problems } = parseAndValidateLab(sources, 'lab', renderers)
  assert.equal(problems, [])
  assert.is(lab?.hosts['docker']?.guest?.create?.imageDownload?.sha512, 'a'.repeat(128))
})

test('the lab and its examples get the oldest release of the servers, and a newer node keeps its own', async () => {
  const { files, guest } = await renderExample({}, [server, { ...other, debian: 12 }], ['proxmox-versions-mixed'])
  const releases = ['lab.yaml', 'nodes/a.yaml', 'nodes/b.yaml'].map(
    (path) => /^debian: (.*)/m.exec(files[path] ?? '')?.[1],
  )
  assert.equal(releases, ['12', '13', undefined])
  assert.match(files['services/proxmox.yaml'] ?? '', /^version: 8$/m)
  assert.match(JSON.stringify(guest?.template), 'debian-12')
  assert.match(files['guests/docker.yaml'] ?? '', 'debian-12-genericcloud')
})

test('servers with different bridges are refused', () => {
  assert.throws(
    () => deriveAnswersFromServers([server, { ...other, bridge: null }]),
    /differ in their bridge: a has vmbr2, b has none/,
  )
})

test.run()
