/** The running state after a rollback, on simulated hosts: for the services that the twin cannot run, and for what the deployer reports. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { rollbackCases } from '../../rehearsal/machines/rollback-cases.ts'
import { startTestBench, type TestBench } from '../bench.ts'
import { renderAllServicesLab, removableServiceFiles, type LabFileOverrides } from '../labs/every-service.ts'
import { withFailingProbe } from '../labs/small-lab.ts'
import { renderGuestLab } from '../labs/guest-lab.ts'

/** The hosts generate their tinc keys. */
const withOpenssl = testUnlessSkipped(existsSync('/usr/bin/openssl') ? null : 'openssl not installed', test)

const binOf = ({ lab }: TestBench, host: string) => join(lab.folder(host), '../.lab/bin')

function shell(bench: TestBench, host: string, lines: string): string {
  const root = bench.lab.folder(host)
  const env = { QUORATE_ROOT: root, PATH: `${binOf(bench, host)}:/usr/bin:/bin` }
  return execFileSync('/bin/sh', ['-c', `exec 2>&1; ${lines}; true`], { env, cwd: root, encoding: 'utf8' })
}

/** Puts shell lines in front of a test double. */
function intercept(bench: TestBench, host: string, program: string, lines: string): void {
  const path = join(binOf(bench, host), program)
  writeFileSync(
    `${path}.new`,
    readFileSync(path, 'utf8').replace('\n', () => `\n${lines}\n`),
    { mode: 0o755 },
  )
  renameSync(`${path}.new`, path)
}

/** The small lab on one node, with these of its services. */
function labWith(names: readonly string[], files: LabFileOverrides = {}): LabRendering {
  const others = Object.keys(removableServiceFiles).filter(
    (name) => !['interfaces', 'sshd', 'tinc', ...names].includes(name),
  )
  const custom = { 'files/nodes/etc/sudoers.d/anna': null, 'files/nodes/etc/page': null }
  return renderAllServicesLab([1], {
    ...Object.fromEntries(others.map((name) => [`services/${name}.yaml`, null])),
    ...custom,
    ...files,
  })
}

async function assertRolledBack(bench: TestBench, target: LabRendering, observe: () => string): Promise<string> {
  const before = observe()
  const states = new Set<string>()
  const report: TestBench['events']['push'] = (event) => {
    if (event.kind === 'phase' && event.phase === 'activated') states.add(observe())
    return 0
  }
  const { exit, failure } = await bench.deploy(target, { report })
  assert.is(exit, 3, JSON.stringify(failure))
  assert.ok(
    [...states].some((state) => state !== before),
    'the step has changed the state',
  )
  assert.is(observe(), before)
  return failure?.now ?? ''
}

const withoutFiles = ['ceph', 'groups']
/** A deployment of these needs servers outside the lab. See acme, alerts and applications-guide in test/rehearsal/machines/. */
const withOwnTwinTest = ['acme', 'apps', 'notify']

test('every service has a rollback test, either on the twin or in this file', () => {
  const compared = [...Object.keys(rollbackCases), ...withOwnTwinTest, 'k3s', 'proxmox', 'zerotier', ...withoutFiles]
  assert.equal(
    compared.toSorted(),
    renderers.map(({ service }) => service),
  )
})

withOpenssl('ZeroTier leaves the network that a failed step joined, and keeps running', async () => {
  const joined = labWith(['zerotier'])
  await useAndClose(startTestBench(joined, 20, renderers), async (bench) => {
    await expectSuccess(bench.deploy(labWith([])))
    // The ZeroTier installer starts the service without any table.
    shell(
      bench,
      'n1',
      'sed -i "/^  start)/,/;;/s/ || exit 1/ || :/" ../.lab/bin/units/zerotier-one.service; systemctl enable --now zerotier-one',
    )
    const observe = () =>
      shell(bench, 'n1', 'zerotier-cli listnetworks; nft list ruleset; systemctl is-enabled zerotier-one')
    await assertRolledBack(bench, withFailingProbe(joined, 'zerotier'), observe)
    const laterFails = labWith(['zerotier', 'firewall'])
    assert.match(
      await assertRolledBack(bench, withFailingProbe(laterFails, 'firewall.shut'), observe),
      'all hosts are in their previous state',
    )
    await expectSuccess(bench.deploy(joined))
    const moved = labWith(['zerotier'], {
      'services/zerotier.yaml': removableServiceFiles['zerotier']!.replace('a027', 'a028'),
    })
    await assertRolledBack(bench, withFailingProbe(moved, 'zerotier'), observe)
  })
})

withOpenssl('rolling back a new k3s stops and disables it, and the run says what is not undone', async () => {
  const base = ['keepalived', 'etcd']
  const withK3s = labWith([...base, 'k3s'])
  await useAndClose(startTestBench(withK3s, 20, renderers), async (bench) => {
    await expectSuccess(bench.deploy(labWith(base)))
    const observe = () => shell(bench, 'n1', 'systemctl is-active k3s; systemctl is-enabled k3s; ip -o address')
    const now = await assertRolledBack(bench, withFailingProbe(withK3s, 'k3s'), observe)
    assert.match(now, 'the rollback does not undo the containers')
  })
})

const wiki = (create: string) =>
  renderGuestLab({
    'guests/wiki.yaml': `type: lxc\nvmid: 110\nnode: pve1\nwork: wiki\naddresses: { public: 192.0.2.110 }\ncreate: { ${create} }\n`,
  })

test("a rollback restores a guest's current and pending settings, or reports those that it could not restore", async () => {
  const old = wiki('cores: 1, restart: false')
  const next = withFailingProbe(wiki('cores: 2, features: [keyctl, nesting], restart: false'), 'proxmox')
  await useAndClose(
    startTestBench(old, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }),
    async (bench) => {
      await expectSuccess(bench.deploy(old))
      await assertRolledBack(bench, next, () => shell(bench, 'pve1', 'sort etc/pve/nodes/pve1/lxc/110.conf'))
      // Proxmox VE's commands may exit 0 without having done anything.
      intercept(bench, 'pve1', 'pct', 'case "$*" in *"--cores 1"*) exit 0 ;; esac')
      const { exit, failure } = await bench.deploy(next)
      assert.is(exit, 4, JSON.stringify(failure))
      assert.match(failure?.now ?? '', 'cores of guest 110 is "2" instead of "1"')
      assert.match(failure?.now ?? '', 'guest 110 has a pending change of features')
    },
  )
})

const variable = 'net.ipv4.conf.all.arp_ignore'
const withVariable = labWith(['sysctl'], {
  'services/sysctl.yaml': `forwarding: [nodes]\nvalues: { nodes: { ${variable}: 8 } }\n`,
})

/**
 * As on a real host, the value 8 cuts the connection. Setting the variable back to 0 reconnects the host and runs the
 * shell code `onRestore`.
 */
function cutOffByVariable(bench: TestBench, onRestore: string): void {
  const cut = '"$QUORATE_ROOT/run/sim/cut"'
  const file = '"$QUORATE_ROOT/etc/sysctl.d/zz-quorate.conf"'
  intercept(
    bench,
    'n1',
    'sysctl',
    `case "$*" in *--system) ! grep -q arp_ignore ${file} || : >${cut} ;; '-w ${variable}=0') rm -f ${cut}; ${onRestore} ;; esac`,
  )
}

withOpenssl('the rollback timer restores a sysctl that the step set for the first time', async () => {
  await useAndClose(startTestBench(withVariable, 20, renderers), async (bench) => {
    await expectSuccess(bench.deploy(labWith(['sysctl'])))
    cutOffByVariable(bench, ':')
    const { exit, failure, hosts } = await bench.deploy(withVariable)
    assert.is(exit, 3, JSON.stringify(failure))
    assert.match(failure?.now ?? '', 'by its rollback timer')
    assert.equal([hosts['n1']?.outcome, shell(bench, 'n1', `sysctl -n ${variable}`)], ['reverted', '0\n'])
  })
})

withOpenssl(
  'a host whose timer could not restore the state is not reported as reverted, and the next run goes on once it is fixed',
  async () => {
    const old = labWith(['sysctl'])
    await useAndClose(startTestBench(withVariable, 20, renderers), async (bench) => {
      await expectSuccess(bench.deploy(old))
      const flag = join(bench.lab.folder('n1'), 'run/writable')
      cutOffByVariable(bench, `[ -e ${flag} ] || exit 1`)
      const { exit, failure, hosts } = await bench.deploy(withVariable)
      assert.equal([exit, hosts['n1']?.outcome], [4, 'unknown'], JSON.stringify(failure))
      assert.match(failure?.now ?? '', `${variable} is 8 instead of 0 (run: sysctl -w ${variable}=0)`)
      mkdirSync(flag)
      shell(bench, 'n1', `sysctl -w ${variable}=0`)
      await expectSuccess(bench.deploy(old))
    })
  },
)

test.run()
