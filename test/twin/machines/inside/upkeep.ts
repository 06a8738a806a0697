/** Runs enclosed: updates with real apt, dpkg and restarts, from an archive on each machine. What Proxmox VE does with guests is played by pve-guests.py. */
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import { gapsIn, longest, type Gap, type Series } from '../../../../scripts/lib/twin/sampling/series.ts'
import { operator } from './operator.ts'
import { sampleArchive } from './sample-package.ts'

const { base, sh, quorate, twin, nodes, sample, playGuests, pass } = await operator()
const onAll = (hosts: readonly string[], script: string) => Promise.all(hosts.map((host) => sh(host, script)))
const versions = async () => (await onAll(nodes, "dpkg-query -W -f '${Version}' quorate-sample")).join(' ')
/** `daemon`: what its program does; `after`: what its installation does besides. */
const publish = (hosts: readonly string[], version: string, daemon: string, after: string) =>
  onAll(hosts, sampleArchive({ version, daemon, after }))

playGuests()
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
const began = Date.now()
const switchedOff: { readonly id: string; readonly at: number }[] = []
/** Resolves when it has shut itself down. */
const off = (node: string) =>
  twin
    .machine(node)
    .ended()
    .then(() => switchedOff.push({ id: `corosync@${node}`, at: Date.now() }))
    .then(() => twin.powerOff(node))
const on = (node: string) => twin.powerOn(node, sampling.resume)
/** As soon as the lock of a killed run is over. */
async function again(line: string, fatal?: RegExp) {
  for (;;) {
    const ran = await quorate(line, fatal)
    if (ran.exit !== 5) return ran
    await sleep(15_000)
  }
}

// A version that does not start stays on the first host.
await publish(nodes, '2.0', 'exit 1', ':')
assert.match((await quorate('upkeep')).out, 'quorate-sample 1.0 → 2.0')
assert.match((await quorate('upkeep --apply')).out, /^pve3 +unfinished/m)
assert.is(await versions(), '1.0 1.0 2.0')
assert.match((await quorate('status --host pve3')).out, 'its update is not finished')

// The next one restarts corosync and asks for a restart. The run is killed in the middle of pve2's dpkg, and so is dpkg.
await publish(
  nodes,
  '3.0',
  'exec sleep infinity',
  'touch /run/installing; sleep 5; systemctl restart corosync; touch /run/reboot-required',
)
await publish(['dns1'], '3.0', 'exec sleep infinity', 'systemctl restart dnsmasq')
const third = off('pve3').then(() => on('pve3'))
assert.is((await quorate('upkeep --apply --fresh', /pve2 +updates its packages/)).exit, null)
await third
assert.match(
  await sh(
    'pve2',
    'until test -e /run/installing; do sleep 0.2; done; systemctl kill -s KILL quorate-task; sleep 1; dpkg --audit',
  ),
  'quorate-sample',
)

// The archive moves on. pve2 does not come back: nothing else is touched until it has.
await publish(nodes, '4.0', 'exit 1', ':')
const second = off('pve2')
await again('upkeep --apply', /pve2 +waits for it/)
await second
const stopped = await again('upkeep --apply')
assert.equal([stopped.exit, await sh('pve1', "dpkg-query -W -f '${Version}' quorate-sample")], [4, '1.0'])
await on('pve2')
const first = off('pve1').then(() => on('pve1'))
assert.is((await again('upkeep --apply')).exit, 0)
await first
assert.equal([await versions(), await guests()], ['3.0 3.0 3.0', before])

const ended = Date.now()
const { series } = await sampling.stop()
// A node that runs and gives no answer may only be forming a ring. Whether it lost the quorum meanwhile is in its log, from before and after its restart.
const quorumLog = `journalctl --merge -u corosync --since @${Math.floor(began / 1000)} | grep -F '[QUORUM]'`
for (const log of await onAll(nodes, quorumLog)) {
  assert.ok(new Set(log.match(/corosync\[\d+\]/g)).size >= 2, log)
  assert.not.match(log, 'non-primary', log)
}
const isGone = ({ id, samples }: Series, { from, to }: Gap) =>
  [...samples.filter(({ well }) => !well), ...switchedOff.filter((one) => one.id === id)].some(
    ({ at }) => at > from && at < to,
  )
const away = series
  .filter(({ id }) => id.startsWith('corosync@'))
  .flatMap((each) =>
    gapsIn(each, began, ended, 'away')
      .filter((gap) => isGone(each, gap))
      .map((gap) => ({ ...gap, id: each.id })),
  )
assert.ok(away.length >= 3)
assert.equal(
  away.filter((one) => away.some((other) => other.id !== one.id && other.from < one.to && one.from < other.to)),
  [],
  'never two votes away',
)
const offers = series
  .filter(({ kind }) => kind === 'offer')
  .map((each) => [each.id, longest(gapsIn(each, began, ended))] as const)
for (const [id, seconds] of offers) process.stderr.write(`${id}: away for at most ${seconds.toFixed(1)} s\n`)
const vpn = base.hosts['pve1']?.parts.find(({ id }) => id === 'tinc.services')
const declared = Math.max(...(vpn?.files ?? []).map(({ onChange }) => onChange.maxSeconds))
assert.equal(
  offers.filter(([id, seconds]) => /^(names|the router)/.test(id) && seconds > declared),
  [],
  'no longer than a planned step may take them',
)
// A quorum that is really lost does show in that log.
await onAll(['pve2', 'pve3'], 'systemctl stop corosync')
const lost = await sh('pve1', `for _ in $(seq 30); do ${quorumLog} | grep non-primary && break; sleep 1; done`)
assert.match(lost, 'non-primary')
await pass()
