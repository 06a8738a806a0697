/** The resolver in VMs with and without systemd-resolved, and other links at managed paths, on simulated hosts. */
import { execFileSync } from 'node:child_process'
import { existsSync, readlinkSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { installSystemdResolved } from '../../../scripts/lib/simulator/install-debian.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { hostFilePath, readHostFile, startTestBench, type TestBench } from '../bench.ts'
import { customItemFiles } from '../labs/custom-items.ts'
import { renderGuestLab } from '../labs/guest-lab.ts'

const labWith =
  (create: string) =>
  (server: string | null, files = {}) =>
    renderGuestLab({
      'nodes/pve2.yaml': null,
      'services/hosts.yaml': null,
      'guests/wiki.yaml': `type: vm\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.110 }\n${create}`,
      'services/resolver.yaml': server && `hosts: [wiki]\nservers: [${server}]\n`,
      ...files,
    })
const cloud = labWith('create: { image: "local:import/debian.qcow2" }\n')
const handMade = labWith('')

const probe = [{ title: 'it works', run: ['false'] }]
const failing = customItemFiles({ later: { hosts: ['wiki'], layer: 'access', files: { '/etc/later': 'x\n' }, probe } })
const [first, second] = ['203.0.113.1', '203.0.113.2']
const dropIn = 'etc/systemd/resolved.conf.d/quorate.conf'
const stub = '../run/systemd/resolve/stub-resolv.conf'

const resolvConf = (bench: TestBench) => hostFilePath(bench, 'wiki', 'etc/resolv.conf')
const read = (bench: TestBench, path: string) => readHostFile(bench, 'wiki', path)
const readUnitState = (bench: TestBench) => read(bench, 'run/sim/units/systemd-resolved.service')

function link(bench: TestBench, target: string) {
  rmSync(resolvConf(bench), { force: true })
  symlinkSync(target, resolvConf(bench))
}

function withVm(lab: typeof cloud, run: (bench: TestBench) => Promise<void>) {
  return useAndClose(
    startTestBench(lab(first), 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }),
    run,
  )
}

test('a new cloud VM keeps its link through rollbacks, a change and the removal of the resolver', () =>
  withVm(cloud, async (bench) => {
    assert.is((await bench.deploy(cloud(first, failing))).exit, 3)
    assert.not(existsSync(hostFilePath(bench, 'wiki', dropIn)))
    await expectSuccess(bench.deploy(cloud(first)))

    for (const server of [second, null]) {
      assert.is((await bench.deploy(cloud(server, failing))).exit, 3)
      assert.match(read(bench, dropIn), `DNS=${first}`)
      assert.equal((await expectSuccess(bench.deploy(cloud(first)))).steps, [])
    }

    const before = readUnitState(bench)
    await expectSuccess(bench.deploy(cloud(second)))
    assert.match(read(bench, dropIn), `DNS=${second}`)
    assert.is.not(readUnitState(bench), before)

    await expectSuccess(bench.deploy(cloud(null)))
    assert.not(existsSync(hostFilePath(bench, 'wiki', dropIn)))
    assert.not.match(read(bench, 'var/lib/quorate/files'), 'resolv')
    assert.is(readlinkSync(resolvConf(bench)), stub)
    assert.is(read(bench, 'etc/resolv.conf'), 'nameserver 127.0.0.53\n')
  }))

test('a VM keeps its plain file until it gets systemd-resolved, and a file in place of the link is then drift', () =>
  withVm(handMade, async (bench) => {
    await expectSuccess(bench.deploy(handMade(first)))
    assert.match(read(bench, 'etc/resolv.conf'), `nameserver ${first}`)

    rmSync(resolvConf(bench))
    installSystemdResolved(bench.lab.folder('wiki'))
    assert.equal((await expectSuccess(bench.deploy(handMade(first)))).steps, [])

    rmSync(resolvConf(bench))
    writeFileSync(resolvConf(bench), 'nameserver 203.0.113.9\n')
    assertFailure((await bench.deploy(handMade(first))).failure, 'files-drifted')
    await expectSuccess(bench.deploy(handMade(first), { override: ['wiki:/etc/resolv.conf'] }))
    assert.match(read(bench, 'etc/resolv.conf'), `nameserver ${first}`)
  }))

test('a link to systemd-resolved in an existing VM needs no --adopt, but it needs the daemon', () =>
  withVm(handMade, async (bench) => {
    link(bench, '../run/systemd/resolve/resolv.conf')
    assert.match((await bench.deploy(handMade(first))).failure?.what ?? '', 'enable the unit, or remove the link')

    installSystemdResolved(bench.lab.folder('wiki'))
    await expectSuccess(bench.deploy(handMade(second)))
    assert.match(readUnitState(bench), 'ActiveState=active')
  }))

test('another link is refused by a dry run with its target, and the advice leads out', () =>
  withVm(handMade, async (bench) => {
    writeFileSync(hostFilePath(bench, 'wiki', 'run/vpn dns'), 'nameserver 203.0.113.9\n')
    link(bench, '../run/vpn dns')
    const { failure } = await bench.deploy(handMade(first), { apply: false, adopt: true })
    assertFailure(failure, 'path-is-link', ['wiki:/etc/resolv.conf is a symbolic link to "../run/vpn dns"'])

    const [advice = 'false'] = /cp .*'/.exec(failure?.next ?? '') ?? []
    execFileSync('sh', ['-c', advice.replaceAll('/etc/resolv.conf', resolvConf(bench))])
    await expectSuccess(bench.deploy(handMade(first), { adopt: true }))
    assert.is(read(bench, 'run/vpn dns'), 'nameserver 203.0.113.9\n')

    link(bench, '../run/vpn dns')
    assertFailure((await bench.deploy(handMade(first))).failure, 'path-is-link')
    await expectSuccess(bench.deploy(handMade(null)))
    assert.is(readlinkSync(resolvConf(bench)), '../run/vpn dns')
  }))

test('another link in a new guest is refused before its step', () =>
  withVm(cloud, async (bench) => {
    link(bench, '../run/NetworkManager/resolv.conf')
    const { failure } = await bench.deploy(cloud(first))
    assertFailure(failure, 'path-is-link', ['NetworkManager'])
    assert.match(failure?.next ?? '', 'qm start 110')
  }))

test("a hand-written template of cloud-init's /etc/hosts is left alone in a VM without create", () =>
  withVm(handMade, async (bench) => {
    const path = 'etc/cloud/templates/hosts.debian.tmpl'
    writeWithFolders(hostFilePath(bench, 'wiki', path), 'mine\n')

    await expectSuccess(bench.deploy(handMade(null, { 'services/hosts.yaml': 'network: public\nhosts: [wiki]\n' })))
    await expectSuccess(bench.deploy(handMade(null)))
    assert.is(read(bench, path), 'mine\n')
  }))

test.run()
