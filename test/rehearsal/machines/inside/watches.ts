/**
 * A program for `runTwinProgram`. Plants a failure on a host that follows the canary. Debian has no ZeroTier, so its
 * daemon is a test double. Its reload involves only systemd and nftables, which are real.
 */
import * as assert from 'uvu/assert'
import type { Rollout } from '../../../../scripts/lib/rollout/rollout.ts'
import type { LabEdit } from '../../edited-lab.ts'
import { newPages, reloads, webGuests, webPages, zerotier, zerotierId } from '../watch-cases.ts'
import { startOperatedTwin } from './operator.ts'

const { sh, twin, context, base, changed, sideOf, pass } = await startOperatedTwin()
const deployed: LabEdit[] = []

/** Deploys with the watches of a real run, which a rehearsal would shorten. */
async function deploy(edits: readonly LabEdit[], exit: number) {
  let waves: Rollout['waves'] = []
  const side = sideOf(await changed([...deployed, ...edits]))
  const outcome = await context.deploy(side, { previous: base, adopt: true, without: [] }, (event) => {
    if (event.kind === 'planned') waves = event.rollout.waves
    else context.reportEvent(event)
  }).outcome
  assert.is(outcome?.exit, exit, JSON.stringify(outcome?.failure))
  if (exit === 0) deployed.push(...edits)
  return { waves, where: outcome?.failure?.where ?? '' }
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

for (const [unit, host, edit] of reloads) {
  // The reload succeeds without loading anything. The first time, the daemon also stops a few seconds later.
  const stopLater = `mkdir /run/stopped-${unit} && systemd-run --on-active=7 --timer-property=AccuracySec=100ms systemctl stop ${unit}`
  const reload = unit === 'zerotier-one' ? '/bin/true' : `-+/bin/sh -c "${stopLater}"`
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
