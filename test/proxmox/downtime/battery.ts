/** A UPS on pve1, with real NUT and its dummy-ups driver. Nothing cuts the power, so the test switches the nodes on. */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { useOnlyArchiveScript } from '../../tools/debian-archive.ts'
import { archiveMountPoint } from '../harness/extra-packages.ts'
import type { ProxmoxNodes } from '../harness/nodes.ts'
import {
  assertGuestsCycled,
  assertHaIsArmed,
  assertWatchdogStayedClosed,
  nowInSeconds,
  switchOn,
  waitUntilOff,
  type DowntimeLab,
} from './lab.ts'
import { assertVmsCycled, lockVms } from './vms.ts'

export const upsFile: string = `host: pve1
driver: dummy-ups
port: /var/lib/ups.dev
options: { mode: dummy-loop }
feeds: [nodes]
batteryTime: 1h
shutdownAfter: 20s
`

/** Also works while pve1 is off. */
export function setStatus({ twin }: ProxmoxNodes, status: string): void {
  const path = join(twin.machine('pve1').root, 'var/lib/ups.dev')
  writeFileSync(`${path}.new`, `ups.status: ${status}\n`, { mode: 0o644 })
  renameSync(`${path}.new`, path)
}

function readRecord({ twin }: ProxmoxNodes, node: string): { readonly has_mains: boolean; readonly phase: string } {
  return JSON.parse(readFileSync(join(twin.machine(node).root, 'var/lib/quorate-power/record.json'), 'utf8'))
}

export async function deployUps({ nodes, user }: DowntimeLab): Promise<void> {
  setStatus(nodes, 'OL')
  for (const node of nodes.names) await nodes.sh(node, useOnlyArchiveScript(archiveMountPoint))
  await user.quorate('secrets keygen')
  user.commit({ 'services/ups.yaml': upsFile })
  await user.quorate('secrets generate')
  user.commit()
  await user.deploy()
  for (const node of nodes.names) await nodes.sh(node, 'test ! -e /run/quorate-power/battery')
  await nodes.sh('pve2', 'systemctl is-active quorate-battery-shutdown.path')
}

export async function drainBattery({ nodes }: DowntimeLab): Promise<void> {
  const since = nowInSeconds()
  await lockVms(nodes)
  setStatus(nodes, 'OB')
  await waitUntilOff(nodes, ['pve2', 'pve3'])
  await nodes.sh('pve1', 'test -e /etc/killpower')
  await waitUntilOff(nodes, ['pve1'])
  setStatus(nodes, 'OL')
  await switchOn(nodes)
  await assertGuestsCycled(nodes, since)
  await assertVmsCycled(nodes, 'quorate-battery-shutdown')
  await assertHaIsArmed(nodes)
}

export async function restoreMainsHalfway({ nodes }: DowntimeLab): Promise<void> {
  const since = nowInSeconds()
  setStatus(nodes, 'OB')
  await nodes.until('pve3', 'grep -q ha-released /var/lib/quorate-power/record.json', 240)
  setStatus(nodes, 'OL')
  await waitUntilOff(nodes, nodes.names, 240)
  assert.not(existsSync(join(nodes.twin.machine('pve1').root, 'etc/killpower')))
  for (const node of nodes.names) assert.ok(readRecord(nodes, node).has_mains, node)
  await switchOn(nodes)
  for (const node of nodes.names) await nodes.sh(node, 'journalctl -b -1 | grep "running systemctl reboot"')
  await assertGuestsCycled(nodes, since)
  await assertHaIsArmed(nodes)
  await assertWatchdogStayedClosed(nodes)
}

export async function drainBatteryWithoutNetwork({ nodes }: DowntimeLab): Promise<void> {
  const since = nowInSeconds()
  setStatus(nodes, 'OB')
  for (const node of nodes.names) await nodes.until(node, 'test -e /run/nut/quorate-on-battery', 30)
  for (const node of nodes.names) await nodes.twin.setUplinks(node, 'down')
  await waitUntilOff(nodes, nodes.names, 600)
  setStatus(nodes, 'OL')
  await switchOn(nodes)
  await assertGuestsCycled(nodes, since, { isInOrder: false })
  await assertHaIsArmed(nodes)
}

/** pve2, with db, must be off. The battery is low at once. */
export async function drainBatteryWithoutNode({ nodes }: DowntimeLab): Promise<void> {
  const since = nowInSeconds()
  setStatus(nodes, 'OB LB')
  await waitUntilOff(nodes, ['pve1', 'pve3'], 600)
  setStatus(nodes, 'OL')
  await switchOn(nodes)
  await assertGuestsCycled(nodes, since, { names: ['wiki', 'app', 'blog'], isInOrder: false })
  await nodes.sh('pve2', 'pct status 120 | grep running')
  await assertHaIsArmed(nodes)
}

export async function removeUps({ nodes, user }: DowntimeLab): Promise<void> {
  user.commit({ 'services/ups.yaml': null })
  await user.deploy()
  const units = 'nut-monitor.service nut-server.service nut-driver@ups.service quorate-battery-shutdown.path'
  for (const node of nodes.names) {
    assert.is.not((await nodes.run(node, `systemctl is-active ${units}`)).exit, 0, node)
    await nodes.sh(node, 'test ! -e /etc/killpower; test ! -e /etc/systemd/system/quorate-battery-shutdown.path')
  }
}
