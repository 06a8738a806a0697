/**
 * A program for `runTwinProgram`. Plants failures in steps whose soak a proof may end. Debian has no ZeroTier, so its
 * daemon is a test double. Its reload involves only systemd and nftables, which are real.
 */
import * as assert from 'uvu/assert'
import { systemdUnitMinUptimeSeconds } from '../../../../scripts/lib/rollout/duration.ts'
import type { Rollout } from '../../../../scripts/lib/rollout/rollout.ts'
import type { LabEdit } from '../../edited-lab.ts'
import {
  deadlySetting,
  newPages,
  recordChanges,
  reloads,
  webGuests,
  webPages,
  zerotier,
  zerotierId,
} from '../watch-cases.ts'
import { startOperatedTwin } from './operator.ts'

const { sh, twin, context, base, changed, sideOf, pass } = await startOperatedTwin()
const deployed: LabEdit[] = []

/** Deploys with the watches of a real run, which a rehearsal would shorten. */
async function deploy(edits: readonly LabEdit[], exit: number) {
  let waves: Rollout['waves'] = []
  const activatedAt = new Map<string, number>()
  const soaked: string[] = []
  const side = sideOf(await changed([...deployed, ...edits]))
  const outcome = await context.deploy(side, { previous: base, adopt: true, without: [] }, (event) => {
    if (event.kind === 'planned') waves = event.rollout.waves
    else context.reportEvent(event)
    if (event.kind !== 'phase' || event.isRollback) return

    const hosts = event.hosts.join()
    if (event.phase === 'activated') activatedAt.set(hosts, Date.now())
    if (event.phase === 'probed' && Date.now() - activatedAt.get(hosts)! >= systemdUnitMinUptimeSeconds * 1000)
      soaked.push(hosts)
  }).outcome
  assert.is(outcome?.exit, exit, JSON.stringify(outcome?.failure))
  if (exit === 0) deployed.push(...edits)
  const { where = '', what = '' } = outcome?.failure ?? {}
  return { waves, where, what, soaked, activated: [...activatedAt.keys()] }
}

/** Overrides settings of the unit while `use` runs. */
async function withDropIn<T>(host: string, unit: string, lines: string, use: () => Promise<T>): Promise<T> {
  const folder = `/run/systemd/system/${unit}.service.d`
  await sh(
    host,
    `mkdir -p ${folder}; printf '[Service]\\n%s\\n' '${lines}' >${folder}/zz.conf; systemctl daemon-reload`,
  )
  const result = await use()
  await sh(host, `rm ${folder}/zz.conf; systemctl daemon-reload`)
  return result
}

const installZerotier = `useradd --system --user-group zerotier-one; mkdir -p /var/lib/zerotier-one/networks.d
printf '#!/bin/sh\\nexec sleep infinity\\n' >/usr/sbin/zerotier-one
printf '#!/bin/sh\\necho 200 listnetworks ${zerotierId} lab\\n' >/usr/sbin/zerotier-cli
chmod +x /usr/sbin/zerotier-*
printf '[Service]\\nExecStart=/usr/sbin/zerotier-one\\n[Install]\\nWantedBy=multi-user.target\\n' >/usr/lib/systemd/system/zerotier-one.service`
for (const host of ['pve1', 'pve2']) await sh(host, installZerotier)
await deploy([zerotier], 0)

for (const [unit, host, edit] of recordChanges) {
  const { where, what } = await withDropIn(host, unit, 'ExecReload=\nExecReload=/bin/true', () => deploy([edit], 3))
  assert.match(where, ` on ${host}`)
  assert.match(what, unit === 'zerotier-one' ? 'the table that is loaded' : 'has loaded the new records')
  assert.equal((await deploy([edit], 0)).soaked, [], unit)
}

// The syntax check runs outside the unit, and must not arm the timer.
const killLater = `#!/bin/sh
grep -q dnsmasq.service /proc/self/cgroup && mkdir /run/killed 2>/dev/null &&
  systemd-run -q --on-active=5 --timer-property=AccuracySec=100ms systemctl kill -s KILL dnsmasq
exit 0`
for (const host of ['dns1', 'dns2'])
  await sh(host, `echo '${killLater}' >/usr/local/bin/kill-later; chmod +x /usr/local/bin/kill-later`)
const killed = await deploy(deadlySetting, 3)
assert.match(killed.what, 'did not stay healthy')
assert.equal(killed.activated, ['dns1'])
assert.is(await sh('dns1', 'dig +short @10.0.1.53 vdi1.example.lab'), '10.0.1.21')

for (const [unit, host, edit] of reloads) {
  // The reload succeeds without loading anything. The first time, the daemon also stops a few seconds later.
  const stopLater = `mkdir /run/stopped-${unit} && systemd-run --on-active=7 --timer-property=AccuracySec=100ms systemctl stop ${unit}`
  const reload = `-+/bin/sh -c "${stopLater}"`
  const { waves, where } = await withDropIn(host, unit, `ExecReload=\nExecReload=${reload}`, () => deploy([edit], 3))
  assert.match(where, ` on ${host}`)
  const [step, ...others] = waves.flat().filter(({ reloaded }) => reloaded !== undefined)
  assert.equal([step?.affects, others], [[host], []], `${unit}: only the host after the canary has a reload check`)
  assert.is(await sh(host, `systemctl is-active ${unit}`), 'active')
  await deploy([edit], 0)
  const { run, stdout = '' } = step!.reloaded![0]!
  const proof = await twin.machine(host).exec(run)
  assert.ok(proof.exit === 0 && new RegExp(stdout, 'm').test(proof.stdout), `${unit}: ${JSON.stringify(proof)}`)
}

async function assertServed(version: string): Promise<void> {
  const expected = webPages.map((path) => `${version} ${path}`).join('\n')
  for (const guest of webGuests) assert.is(await sh(guest, 'socat -u tcp:127.0.0.1:8080 -'), expected, guest)
}

const failed = await withDropIn('web3', 'web', `ExecStartPre=/bin/grep -q old ${webPages[0]}`, () =>
  deploy(newPages, 3),
)
assert.equal(
  failed.waves.map((wave) => wave.flatMap(({ affects }) => affects)),
  [['web1'], ['web2', 'web3']],
)
assert.match(failed.where, ' on web3')
await assertServed('old')
await deploy(newPages, 0)
await assertServed('new')
assert.equal((await deploy([], 0)).waves, [], 'a second run has nothing to do')
await pass()
