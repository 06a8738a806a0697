/**
 * Lockouts on a Debian VM with a real kernel and boot loader. Needs root; `npm run test:vm` runs it.
 * QUORATE_VM_ONLY=REGEXP runs only the tests whose name matches, for example "sysctl.*power cut".
 */
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { DeployedLab } from './deployed-lab.ts'
import { badFirewall, badSysctl, wrongPort } from './lab-files.ts'
import { assertCleanBoot, assertRollback, powerCutTrigger, timerTrigger } from './scenarios.ts'

type Tests = Readonly<Record<string, (lab: DeployedLab) => Promise<void>>>

const only = new RegExp(process.env['QUORATE_VM_ONLY'] ?? '')

/** A suite with a VM of its own, on which `latePath` is mounted late. */
function suiteWithVm(latePath: string, tests: Tests) {
  const test = suite(`a VM that mounts ${latePath} late`)
  let created: Promise<DeployedLab> | undefined
  test.after(async () => await (await created?.catch(() => undefined))?.close())
  for (const [name, run] of Object.entries(tests).filter(([each]) => only.test(each))) {
    test(name, async () => {
      const start = performance.now()
      let result = 'failed'
      try {
        await (await (created ??= DeployedLab.create(latePath))).use(run)
        result = 'passed'
      } finally {
        process.stdout.write(`\n${result} after ${Math.round((performance.now() - start) / 1000)} s: ${name}\n`)
      }
    })
  }
  return test
}

async function assertBootOrder({ server }: DeployedLab): Promise<void> {
  const pairs = [
    ['quorate-guard.service', 'networking.service'],
    ['quorate-guard.service', 'systemd-sysctl.service'],
    ['quorate-guard-early.service', 'systemd-modules-load.service'],
    ['quorate-guard-early.service', 'systemd-udevd.service'],
    ['quorate-guard.service', 'nftables.service'],
    ['quorate-firewall.service', 'networking.service'],
  ] as const
  const missing = []
  for (const [first, second] of pairs) {
    const after = await server.console(`systemctl show --property=After --value ${second}`)
    if (!after.split(' ').includes(first)) missing.push(`${second} after ${first}`)
  }
  assert.equal(missing, [])
  await assertCleanBoot(server)
}

suiteWithVm('/srv', {
  'the boot order has the guard before the units that read deployed files': assertBootOrder,
  'a wrong port is rolled back by the timer': (lab) => assertRollback(lab, wrongPort, timerTrigger),
  'a wrong port is rolled back after a power cut': (lab) => assertRollback(lab, wrongPort, powerCutTrigger),
  'a sysctl that cuts the host off is rolled back by the timer': (lab) => assertRollback(lab, badSysctl, timerTrigger),
  'a sysctl that cuts the host off is rolled back after a power cut': (lab) =>
    assertRollback(lab, badSysctl, powerCutTrigger),
  'a firewall that blocks SSH is rolled back by the timer': (lab) => assertRollback(lab, badFirewall, timerTrigger),
  'a firewall that blocks SSH is rolled back after a power cut': (lab) =>
    assertRollback(lab, badFirewall, powerCutTrigger),
}).run()

suiteWithVm('/var', {
  'with /var on its own file system, a sysctl is rolled back after a power cut': (lab) =>
    assertRollback(lab, badSysctl, powerCutTrigger),
}).run()
