/** A node's name and address as Proxmox VE knows them, and the checks of its files that cannot run. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { pveConfigFileNames, type PveConfigFiles } from '../../../scripts/lib/proxmox/cluster/config/config-files.ts'
import { checkWithPveParsers } from '../../../scripts/lib/proxmox/cluster/config/conflicts.ts'
import { listGuestVolumes } from '../../../scripts/lib/proxmox/cluster/config/storage-changes.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { guestLabYaml, renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { createLocalHost } from '../../deployment/local-host.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

const test = suite('names and addresses of nodes')
const node = (id: number) =>
  `id: ${id}\naddresses: { public: { port: eno1, address: 192.0.2.1${id}, gateway: 192.0.2.1 }, inner: { port: eno2, address: 10.0.0.${id} } }\n`
const labOf = (files: Readonly<Record<string, string>>) =>
  renderGuestLab({
    'guests/wiki.yaml': null,
    'networks.yaml':
      'public: { carrier: physical, subnets: [192.0.2.0/24] }\ninner: { carrier: physical, subnets: [10.0.0.0/24] }\n',
    'nodes/pve1.yaml': node(1),
    'nodes/pve2.yaml': node(2),
    'services/corosync.yaml': 'cluster: two\nlinks: [public]\n',
    ...files,
  })

function renameServer(bench: TestBench, host: string, name: string) {
  writeFileSync(join(bench.lab.folder(host), 'etc/hostname'), `${name}\n`)
  editMembers(bench, host, (text) => text.replace(`"nodename": "${host}"`, `"nodename": "${name}"`))
}

function editMembers({ lab }: TestBench, host: string, edit: (text: string) => string) {
  const path = join(lab.folder(host), 'etc/pve/.members')
  writeFileSync(path, edit(readFileSync(path, 'utf8')))
}

test('a server cannot join the cluster if it has another host name, or users of its own', () =>
  useAndClose(startTestBench(labOf({}), 40, renderers, { proxmox: 'as-installed' }), async (bench) => {
    writeFileSync(join(bench.lab.folder('pve2'), 'etc/pve/user.cfg'), 'user:carl@pve:1:0::::::\n')
    const withUser = await bench.deploy(labOf({}), { adopt: true, apply: false })
    assertFailure(withUser.failure, 'cluster-config-unsafe', ['pve2', 'carl@pve'])
    editMembers(bench, 'pve2', (text) => text.replace('"pve2"', '"node2"'))
    const { exit, failure, steps } = await bench.deploy(labOf({}), { adopt: true })
    assert.equal([exit, steps], [4, []])
    assertFailure(failure, 'node-identity-mismatch', ['pve2', '"node2"'])
  }))

test('a single node under another name gets a warning, and no guest or /etc/hosts', () => {
  const single = { 'nodes/pve2.yaml': null }
  const [noGuest, noHosts] = [{ 'guests/wiki.yaml': null }, { 'services/hosts.yaml': null }]
  return useAndClose(startTestBench(renderGuestLab(single), 40, renderers), async (bench) => {
    renameServer(bench, 'pve1', 'attic')
    const first = await expectSuccess(bench.deploy(renderGuestLab(single, noGuest, noHosts)))
    assert.match(String(first.warnings), '"attic"')

    const withGuest = await bench.deploy(renderGuestLab(single, noHosts), { apply: false })
    assertFailure(withGuest.failure, 'node-identity-mismatch', ['"attic"', 'wiki'])
    const withHosts = await bench.deploy(renderGuestLab(single, noGuest), { adopt: true })
    assertFailure(withHosts.failure, 'node-identity-mismatch', ['"attic"', 'pve-cluster'])
  })
})

test('the only member of a cluster gets that warning too', () => {
  const lab = renderGuestLab({ 'nodes/pve2.yaml': null, 'guests/wiki.yaml': null, 'services/hosts.yaml': null })
  return useAndClose(startTestBench(lab, 40, renderers, { proxmox: 'clustered' }), async (bench) => {
    await expectSuccess(bench.deploy(lab, { apply: false }))
    renameServer(bench, 'pve1', 'attic')
    assert.match(String((await bench.deploy(lab, { apply: false })).warnings), '"attic"')
  })
})

test("changing the address of a cluster member's name in /etc/hosts needs --accept-outage", () =>
  useAndClose(startTestBench(labOf({}), 40, renderers, { configured: true }), async (bench) => {
    await expectSuccess(bench.deploy(labOf({}), { adopt: true }))
    editMembers(bench, 'pve1', () => JSON.stringify({ nodelist: { pve1: { online: 1, ip: '192.0.2.11' } } }))
    const inner = labOf({ 'services/hosts.yaml': 'network: inner\n' })
    const { failure } = await bench.deploy(inner, { adopt: true, apply: false })
    assertFailure(failure, 'node-identity-mismatch', ['pve1', '10.0.0.1', '192.0.2.11'])
    const accepted = await bench.deploy(inner, {
      adopt: true,
      apply: false,
      acceptOutage: ['address@pve1', 'address@pve2'],
    })
    assert.is(accepted.exit, 0, JSON.stringify(accepted.failure))
  }))

test('/etc/hosts can change again before the cluster has picked up the address that it already has', () =>
  useAndClose(startTestBench(labOf({}), 40, renderers, { configured: true }), async (bench) => {
    const inner = { 'services/hosts.yaml': 'network: inner\n' }
    await expectSuccess(bench.deploy(labOf(inner), { adopt: true, acceptOutage: ['address@pve1', 'address@pve2'] }))
    editMembers(bench, 'pve1', () => JSON.stringify({ nodelist: { pve1: { online: 1, ip: '192.0.2.11' } } }))
    const domain = { 'lab.yaml': `${guestLabYaml}domain: example.org\n` }
    const planned = await bench.deploy(labOf({ ...inner, ...domain }), { apply: false })
    assert.equal([planned.failure, planned.steps.length], [null, 2])
  }))

test('a first deployment that has formed the cluster can be continued with its /etc/hosts', async () => {
  /** Without a commit, the hosts record the same as after an unfinished run. */
  const planAfter = (commit: string | null, options: Parameters<typeof startTestBench>[3]) =>
    useAndClose(startTestBench(labOf({}), 40, renderers, options), async (bench) => {
      await expectSuccess(bench.deploy(labOf({}), { adopt: true, commit }))
      editMembers(bench, 'pve1', () => JSON.stringify({ nodelist: { pve1: { online: 1, ip: '192.0.2.11' } } }))
      const inner = labOf({ 'services/hosts.yaml': 'network: inner\n' })
      return (await bench.deploy(inner, { adopt: true, apply: false })).failure?.code
    })
  assert.is(await planAfter(null, { proxmox: 'as-installed' }), undefined)
  assert.is(await planAfter('b'.repeat(40), { proxmox: 'as-installed' }), 'node-identity-mismatch')
  assert.is(await planAfter(null, { configured: true }), 'node-identity-mismatch')
})

const messageOf = (work: Promise<unknown>) => work.then(() => 'not refused', String)

test("a run stops if the guests' volumes cannot be listed", () =>
  useAndClose(createLocalHost(), async (host) => {
    host.write('/etc/pve/nodes/host/lxc/100.conf', 'rootfs: tank:subvol-100-disk-0\n')
    assert.match(await messageOf(listGuestVolumes(host.session, 'host')), /the guests' configuration.*\.version/)
    host.write('/etc/pve/.version', '')
    assert.is((await listGuestVolumes(host.session, 'host'))[0]?.source, 'tank:subvol-100-disk-0')
    host.replace('awk', 'exit 2')
    assert.match(await messageOf(listGuestVolumes(host.session, 'host')), "reading the guests' configuration")
  }))

test("a run stops if Proxmox VE's parsers cannot be loaded", () =>
  useAndClose(createLocalHost(), async (host) => {
    host.write('/usr/share/perl5/PVE/Storage.pm', '')
    host.replace('perl', 'echo broken >&2; exit 2')
    const before = Object.fromEntries(pveConfigFileNames.map((name) => [name, ''])) as PveConfigFiles
    const change = { node: 'host', before, after: { ...before, 'storage.cfg': 'dir: a\n' }, managedEntries: {} }
    assert.match(await messageOf(checkWithPveParsers(host.session, change, ['host'])), 'parsers failed: broken')
  }))

test.run()
