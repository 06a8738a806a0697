/** A program for `runTwinProgram`. Deploys to nodes that lack the services' packages, and reboots them. */
import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { describeProbeFailure } from '../../../../scripts/lib/hosts/probe-failure.ts'
import { simulatedWanNetnsName } from '../../../../scripts/lib/rehearsal/machines/network-commands.ts'
import { runProcessOrThrow } from '../../../../scripts/lib/rehearsal/run-process.ts'
import { waitForTwinHealth } from '../../../../scripts/lib/rehearsal/sampling/group-health.ts'
import { useOnlyArchiveScript } from '../../../tools/debian-archive.ts'
import { applyLabEdit } from '../../edited-lab.ts'
import { requestVerified } from '../acme/https-client.ts'
import { authorityAddress, trustAuthority } from '../acme/lab-edits.ts'
import { startPebble } from '../acme/pebble.ts'
import { withCertificate } from '../installed/lab-edits.ts'
import { local, startOperatedTwin } from './operator.ts'
import type { TestTwin, TwinProgramInput } from './test-twin.ts'
import { waitUntil } from './wait-until.ts'

const { images } = JSON.parse(process.argv[2] ?? '') as TwinProgramInput

async function prepareMachines(stage: TestTwin): Promise<void> {
  const present = new Set<string>()
  for (const { host, parts } of Object.values(stage.context.revisions.after.rendering.hosts)) {
    const { root } = stage.context.twin.machine(host)
    for (const [name, path] of parts.flatMap(({ needs }) => Object.entries(needs.packages)))
      if (existsSync(`${root}${path}`)) present.add(name)
    await runProcessOrThrow(['mount', '--bind', '--read-only', images['archive']!.folder, `${root}/mnt`])
    await runProcessOrThrow(['chroot', root, 'sh', '-ec', useOnlyArchiveScript('/mnt')])
  }
  assert.equal(
    [...present].filter((name) => !/^(?:ifupdown2|openssh-server|openssl|procps|python3.*)$/.test(name)),
    [],
  )
  const qnetd = 'mount -t tmpfs run "$0/run"; mkdir "$0/run/corosync-qnetd"; exec chroot "$0" corosync-qnetd -f -s off'
  spawn('ip', ['netns', 'exec', simulatedWanNetnsName, 'sh', '-ec', qnetd, images['n1']!.folder], { stdio: 'ignore' })
}

const operator = await startOperatedTwin(prepareMachines)
const { context, folder, nodes, twin, sh, quorate, sideOf, pass } = operator
const publicAddresses = { n1: '198.51.100.21', n3: '192.0.2.23' }
const pebble = await startPebble({
  folder: join(folder, 'pebble'),
  address: authorityAddress,
  enter: ['ip', 'netns', 'exec', simulatedWanNetnsName],
  resolvesTo: publicAddresses.n1,
})
const certified = [...withCertificate, ...trustAuthority(pebble.directoryRoot)]
const target = await operator.changed(certified)
const onAll = (script: string) => Promise.all(nodes.map((node) => sh(node, script)))

async function deployWithoutSteps() {
  const options = { previous: target, adopt: false, without: [] }
  const outcome = await context.deploy(sideOf(target), options, context.reportEvent).outcome
  assert.equal([outcome?.exit, outcome?.failure, outcome?.steps], [0, null, []])
  return outcome?.repairedUnits
}

async function findFailedProbes(node: string): Promise<readonly string[]> {
  const failures = []
  for (const probe of target.hosts[node]!.parts.flatMap((part) => part.probe)) {
    const result = await twin.machine(node).exec(['env', '--chdir=/', 'timeout', '20', ...probe.run])
    failures.push(describeProbeFailure(probe, { ...result, exit: result.exit ?? 255 }))
  }
  return failures.filter((failure) => failure !== null)
}

async function assertCertificateIsServed(): Promise<void> {
  await waitUntil(() =>
    requestVerified({ address: publicAddresses.n1, name: 'site.example.com', root: pebble.issuingRoot }),
  )
  await sh('n1', 'systemctl start quorate-acme.service')
  assert.equal(pebble.counts(), { orders: 1, certificates: 1 })
}

async function assertEverythingWorks(): Promise<void> {
  assert.is(await waitForTwinHealth(context.groups, twin.machine, 180_000), null)
  for (const node of nodes) {
    // The assertion says more than the timeout.
    await waitUntil(async () => (await findFailedProbes(node)).length === 0).catch(() => {})
    assert.equal(await findFailedProbes(node), [], node)
  }
  for (const address of ['10.7.0.11', '10.9.0.11'])
    await waitUntil(() => sh('n1', `curl -fsS http://${address}:81/-/ready`))
  await waitUntil(() => onAll("corosync-quorumtool -s | grep '^Total votes: *5'"))
  await assertCertificateIsServed()
  for (const address of Object.values(publicAddresses))
    await waitUntil(() => local(`socat -u tcp:${address}:2222,connect-timeout=5,readbytes=3 - | grep SSH`))
  await waitUntil(() => sh('n2', "getent -s dns hosts n3 | grep '^10.7.0.13 '"))
  assert.equal(await quorate('drift'), { exit: 0, out: 'no drift on 4 hosts\n' })
  assert.is(await deployWithoutSteps(), undefined)
}

async function reboot(node: string): Promise<void> {
  await twin.machine(node).exec(['systemctl', 'reboot'])
  await twin.machine(node).ended()
  await twin.powerOff(node)
  await twin.powerOn(node)
}

context.reportStage('the step that starts a VPN enables tinc.service, and units that the lab does not need stay off')
await onAll("grep -q 'enable.tinc.service' /var/lib/quorate/generations/*/plan")
assert.equal(
  await onAll('systemctl is-enabled tinc babeld'),
  nodes.map(() => 'enabled\ndisabled'),
)

context.reportStage('a second commit installs dehydrated and orders a certificate')
for (const edit of certified) applyLabEdit(join(folder, 'repository/lab'), edit)
await operator.deploy(certified)
await assertCertificateIsServed()

context.reportStage('everything works after a reboot')
await Promise.all(nodes.map(reboot))
await assertEverythingWorks()

context.reportStage('a disabled tinc.service, as earlier releases left it, is drift and postpones a reboot')
await onAll('systemctl disable tinc.service')
await sh('n3', 'systemctl enable tinc@retired.service')
const drift = await quorate('drift')
assert.is(drift.exit, 1)
assert.match(drift.out, /^n2 +tinc@cluster.service .*tinc.service, which should start it, is disabled/m)
assert.match(drift.out, '6 units would not start at boot')
const listVpnPids = () =>
  Promise.all(['n2', 'n3'].map((node) => sh(node, 'pgrep -a tincd; cat /proc/sys/kernel/random/boot_id')))
const pids = await listVpnPids()
await sh('n2', 'touch /run/reboot-required')
assert.match((await quorate('upkeep --apply --only n2')).out, /reboot\s+postponed:\s+tinc@cluster.service/)

context.reportStage('a deployment repairs that without a restart, and starts the VPNs of a node that has rebooted')
await reboot('n1')
assert.is(await sh('n1', 'systemctl show -P ActiveState -P Job tinc@cluster'), 'inactive')
const vpns = ['tinc@cluster.service', 'tinc@inner.service']
assert.equal(await deployWithoutSteps(), { n1: vpns, n2: vpns, n3: vpns })
assert.equal(await listVpnPids(), pids)
assert.equal(await onAll('systemctl show -P UnitFileState tinc'), ['enabled', 'enabled', 'disabled'])
await assertEverythingWorks()
assert.not.match((await quorate('upkeep --only n2')).out, 'postponed')

context.reportStage('everything works after a power cut, even if the addresses of the VPNs come late')
await onAll(String.raw`cd /etc/systemd/system
for unit in tinc wg-quick; do
  mkdir -p $unit@.service.d
  printf '[Service]\nExecStartPre=/bin/sleep 15\nTimeoutStartSec=90\n' >$unit@.service.d/zz-late.conf
done`)
await Promise.all(nodes.map((node) => twin.powerOff(node)))
await Promise.all(nodes.map((node) => twin.powerOn(node)))
await assertEverythingWorks()
assert.is(await sh('n3', 'systemctl show -P ActiveState tinc@retired'), 'inactive')

context.reportStage('the actions that remove a VPN also remove the link of its repair')
assert.is(await sh('n3', "systemctl disable tinc@inner; find /etc/systemd/system -type l -name 'tinc@inner*'"), '')
pebble.stop()
await pass()
