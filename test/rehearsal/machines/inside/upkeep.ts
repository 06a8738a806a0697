/**
 * A program for `runTwinProgram`. Tests updates with real apt, dpkg and reboots, from an archive on each machine.
 * Proxmox VE's handling of guests is simulated.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import {
  findAvailabilityGaps,
  longestGapSeconds,
  type AvailabilityGap,
  type SampleSeries,
} from '../../../../scripts/lib/rehearsal/sampling/series.ts'
import { startOperatedTwin } from './operator.ts'
import { sampleArchiveScript } from './sample-package.ts'

const { base, sh, quorate, twin, nodes, sample, playGuests, pass } = await startOperatedTwin()
const onAll = (hosts: readonly string[], script: string) => Promise.all(hosts.map((host) => sh(host, script)))
const versions = async () => (await onAll(nodes, "dpkg-query -W -f '${Version}' quorate-sample")).join(' ')
/** `daemon` is the body of the package's program, and `after` is extra code for its postinst. */
const publish = (hosts: readonly string[], version: string, daemon: string, after: string) =>
  onAll(hosts, sampleArchiveScript({ version, daemon, after }))

await playGuests()
await publish(twin.names, '1.0', 'exec sleep infinity', ':')
await onAll(twin.names, 'apt-get update; apt-get install -y quorate-sample')
await sh(
  'pve1',
  'cd /etc/pve; mkdir -p nodes/pve1/lxc ha; echo "bwlimit: default=51200" >datacenter.cfg; echo "ct: 110" >ha/resources.cfg; for id in 101 110; do echo "memory: 1" >nodes/pve1/lxc/$id.conf; pct start $id; done',
)
const guests = () => sh('pve2', 'pvesh get /cluster/resources')
const before = await guests()
await onAll(
  nodes,
  String.raw`printf '[Journal]\nStorage=persistent\n' >/etc/systemd/journald.conf.d/zz.conf; systemctl restart systemd-journald; journalctl --flush`,
)
const sampling = sample()
await sleep(3000)
const startedAt = Date.now()
const switchedOff: { readonly id: string; readonly at: number }[] = []
/** Resolves when the node has shut itself down. */
const off = (node: string) =>
  twin
    .machine(node)
    .ended()
    .then(() => switchedOff.push({ id: `corosync@${node}`, at: Date.now() }))
    .then(() => twin.powerOff(node))
const on = (node: string) => twin.powerOn(node, sampling.resume)
/** Repeats the command until the lock of a killed run has expired. */
async function retryWhileLocked(line: string, fatal?: RegExp) {
  for (;;) {
    const result = await quorate(line, fatal)
    if (result.exit !== 5) return result
    await sleep(15_000)
  }
}

// A version that fails to start gets no further than the first host.
await publish(nodes, '2.0', 'exit 1', ':')
assert.match((await quorate('upkeep')).out, 'quorate-sample 1.0 → 2.0')
assert.match((await quorate('upkeep --apply')).out, /^pve3 +unfinished/m)
assert.is(await versions(), '1.0 1.0 2.0')
assert.match((await quorate('status --host pve3')).out, 'the update of pve3 is unfinished')

// The next version restarts corosync and requests a reboot. The run is killed while dpkg runs on pve2, and so is dpkg.
await publish(
  nodes,
  '3.0',
  'exec sleep infinity',
  'touch /run/installing; sleep 5; systemctl restart corosync; touch /run/reboot-required',
)
await publish(['dns1'], '3.0', 'exec sleep infinity', 'systemctl restart dnsmasq')
const third = off('pve3').then(() => on('pve3'))
assert.is((await quorate('upkeep --apply --fresh', /pve2 +updating packages/)).exit, null)
await third
assert.match(
  await sh(
    'pve2',
    'until test -e /run/installing; do sleep 0.2; done; systemctl kill -s KILL quorate-task; sleep 1; dpkg --audit',
  ),
  'quorate-sample',
)

// The archive gets a newer version. pve2 stays down after its reboot, and nothing else is touched until it is back.
await publish(nodes, '4.0', 'exit 1', ':')
const second = off('pve2')
await retryWhileLocked('upkeep --apply', /pve2 +waiting up to/)
await second
const stopped = await retryWhileLocked('upkeep --apply')
assert.equal([stopped.exit, await sh('pve1', "dpkg-query -W -f '${Version}' quorate-sample")], [4, '1.0'])
await on('pve2')
const first = off('pve1').then(() => on('pve1'))
assert.is((await retryWhileLocked('upkeep --apply')).exit, 0)
await first
assert.equal([await versions(), await guests()], ['3.0 3.0 3.0', before])

const ended = Date.now()
const { series } = await sampling.stop()
// A running node that does not respond may just be forming a ring. Its log from before and after the reboot shows
// whether it lost the quorum.
const quorumLog = `journalctl --merge -u corosync --since @${Math.floor(startedAt / 1000)} | grep -F '[QUORUM]'`
for (const log of await onAll(nodes, quorumLog)) {
  assert.ok(new Set(log.match(/corosync\[\d+\]/g)).size >= 2, log)
  assert.not.match(log, 'non-primary', log)
}
const isGone = ({ id, samples }: SampleSeries, { from, to }: AvailabilityGap) =>
  [...samples.filter(({ isUp }) => !isUp), ...switchedOff.filter((one) => one.id === id)].some(
    ({ at }) => at > from && at < to,
  )
const outages = series
  .filter(({ id }) => id.startsWith('corosync@'))
  .flatMap((oneSeries) =>
    findAvailabilityGaps(oneSeries, startedAt, ended, 'down')
      .filter((gap) => isGone(oneSeries, gap))
      .map((gap) => ({ ...gap, id: oneSeries.id })),
  )
assert.ok(outages.length >= 3)
assert.equal(
  outages.filter((one) => outages.some((other) => other.id !== one.id && other.from < one.to && one.from < other.to)),
  [],
  'never two votes away',
)
const offers = series
  .filter(({ kind }) => kind === 'offer')
  .map((oneSeries) => [oneSeries.id, longestGapSeconds(findAvailabilityGaps(oneSeries, startedAt, ended))] as const)
for (const [id, seconds] of offers) process.stderr.write(`${id}: away for at most ${seconds.toFixed(1)} s\n`)
const vpn = base.hosts['pve1']?.parts.find(({ id }) => id === 'tinc.services')
const declared = Math.max(...(vpn?.files ?? []).map(({ onChange }) => onChange.maxSeconds))
assert.equal(
  offers.filter(([id, seconds]) => /^(names|the router)/.test(id) && seconds > declared),
  [],
  'no longer than a planned step may take them',
)
// Checks that a real loss of quorum does appear in that log.
await onAll(['pve2', 'pve3'], 'systemctl stop corosync')
const lost = await sh('pve1', `for _ in $(seq 30); do ${quorumLog} | grep non-primary && break; sleep 1; done`)
assert.match(lost, 'non-primary')
await pass()
