/** `quorate shutdown` and `quorate startup`. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { takeWatchdogExpiries } from '../harness/watchdog.ts'
import {
  assertGuestsCycled,
  assertHaIsArmed,
  assertWatchdogStayedClosed,
  findGuestNode,
  nowInSeconds,
  switchOn,
  waitUntilOff,
  type DowntimeLab,
} from './lab.ts'
import { assertVmsCycled, pauseVm } from './vms.ts'

const shutdown = 'shutdown --apply --confirm bed'
const hasPhase = (phase: string) => `grep -Eq '"phase": "(${phase})"' /var/lib/quorate-power/record.json`
/** The killed deployer's lock would last another minute. */
const endLease = ({ nodes }: DowntimeLab) =>
  Promise.all(nodes.names.map((node) => nodes.run(node, 'rm -f /var/lib/quorate/lease')))

export async function shutDownWithKilledDeployer(lab: DowntimeLab): Promise<void> {
  const { nodes, user } = lab
  const since = nowInSeconds()
  assert.match(
    (await user.quorate('shutdown')).stdout,
    /disarm HA[^]*shut down wiki, app, blog|disarm HA[^]*app[^]*shut down db/,
  )
  for (const [node, phase] of [
    ['pve1', 'joined'],
    ['pve3', 'idle'],
    ['pve2', 'ha-released'],
  ] as const) {
    const { exit } = await user.quorate(shutdown, null, nodes.until(node, hasPhase(phase), 180))
    assert.is(exit, null)
    await endLease(lab)
  }
  assert.match((await user.quorate(shutdown)).stdout, /pve3 +has stopped its guests/)
  await waitUntilOff(nodes, nodes.names)
  // Read while the node is off, because the next replication can start right after the boot.
  const replica = readFileSync(join(nodes.twin.machine('pve3').root, 'rpool/data/subvol-110-disk-0/srv/events'), 'utf8')
  await switchOn(nodes)
  await assertGuestsCycled(nodes, since)
  await assertHaIsArmed(nodes)
  await assertWatchdogStayedClosed(nodes)
  assert.match(replica, /\nstopped \S+\n$/, `the last replication ran before the guest had stopped:\n${replica}`)
  assert.match((await user.quorate('startup --apply')).stdout, 'nothing to do')
  assert.match((await user.quorate('deploy --apply')).output, 'nothing to do')
}

/** Hides disarm-ha from quorate on one node, as on Proxmox VE 8. */
export async function shutDownWithoutDisarming({ nodes, user }: DowntimeLab): Promise<void> {
  const since = nowInSeconds()
  const cli = '/usr/share/perl5/PVE/CLI/ha_manager.pm'
  await nodes.sh('pve2', `sed -i s/disarm-ha/hidden-command/g ${cli}`)
  await pauseVm(nodes)
  assert.match((await user.quorate(shutdown)).stdout, 'HA cannot be disarmed')
  await waitUntilOff(nodes, nodes.names)
  await switchOn(nodes)
  await nodes.sh('pve2', `sed -i s/hidden-command/disarm-ha/g ${cli}`)
  await assertGuestsCycled(nodes, since)
  await assertVmsCycled(nodes, 'quorate-shutdown')
  await assertHaIsArmed(nodes)
  assert.match((await user.quorate('deploy --apply')).output, 'nothing to do')
}

export async function undoShutdown({ nodes, user }: DowntimeLab): Promise<void> {
  const since = nowInSeconds()
  await nodes.sh('pve2', 'pct set 120 --lock snapshot')
  const { output } = await user.quorate(shutdown, 4)
  assert.match(output.replaceAll(/\s+/g, ' '), 'db (120) could not be shut down on pve2')
  assert.match((await user.quorate('deploy --apply', 4)).output, 'quorate startup --apply')
  await nodes.sh('pve2', 'pct unlock 120')
  await user.quorate('startup --apply')
  await assertGuestsCycled(nodes, since, { names: ['wiki', 'app', 'blog'], isInOrder: false })
  await assertHaIsArmed(nodes)
  await nodes.sh('pve2', 'systemctl is-active pvescheduler')
}

/** Leaves pve2 off. */
export async function startWithoutNode({ nodes, user }: DowntimeLab): Promise<void> {
  const since = nowInSeconds()
  await user.quorate(shutdown)
  await waitUntilOff(nodes, nodes.names)
  await switchOn(nodes, ['pve1', 'pve3'])
  await nodes.until('pve1', 'ls /etc/pve/nodes/pve[13]/lxc/140.conf', 420)
  assert.is.not(await findGuestNode(nodes, 'blog'), 'pve2')
  await assertGuestsCycled(nodes, since, { names: ['wiki', 'app', 'blog'], isInOrder: false })
  await assertHaIsArmed(nodes)
  assert.match((await user.quorate('status', null)).stdout.replaceAll(/\s+/g, ' '), 'the lab has started without pve2')
}

/** Without quorate, which shows that the watchdog's test double can expire. */
export async function powerOffOneByOne({ nodes }: DowntimeLab): Promise<void> {
  for (const node of ['pve3', 'pve2'].filter((name) => nodes.twin.machine(name).isOn)) {
    await nodes.run(node, 'systemctl poweroff')
    await waitUntilOff(nodes, [node])
  }
  await nodes.until('pve1', 'test -e /var/lib/watchdog-double/expired', 120)
  assert.equal(takeWatchdogExpiries(nodes), ['pve1'])
}
