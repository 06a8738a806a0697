/** Tests which services are running after a rollback, on Debian with the real systemd and daemons. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { RollbackResults } from './inside/rollbacks.ts'
import { runTwinProgram, twinTest } from './rehearse.ts'
import { addedCases, everyAddition, rollbackCases } from './rollback-cases.ts'

let running: Promise<RollbackResults> | undefined
const getResults = () =>
  (running ??= runTwinProgram('test/labs/trio', 'rollbacks.ts', [], everyAddition).then(
    (line) => JSON.parse(line) as RollbackResults,
  ))

const names = [
  ...addedCases.map(([name]) => `${name} is added`),
  ...Object.keys(rollbackCases).map((name) => `${name} is changed`),
  'custom and sysctl are confirmed before interfaces fails',
]

for (const name of names) {
  twinTest(`after a rollback the running state is as before: ${name}`, async () => {
    const attempt = (await getResults()).attempts.find((each) => each.name === name)
    assert.ok(attempt !== undefined)
    assert.is(attempt.exit, 3, attempt.failure)
    assert.match(attempt.failure, 'a probe that always fails')
    assert.ok(attempt.wasActivated)
    assert.equal(attempt.differences, [])
  })
}

twinTest(
  'the boot guard runs before every unit that reads the files of a step, and the firewall before the network',
  async () => {
    assert.equal((await getResults()).powerCut.order, {
      networking: ['quorate-firewall', 'quorate-guard'],
      nftables: ['quorate-guard'],
      'quorate-firewall': ['quorate-guard'],
      'systemd-modules-load': ['quorate-guard-early'],
      'systemd-sysctl': ['quorate-guard'],
      'systemd-udevd': ['quorate-guard-early'],
    })
  },
)

twinTest(
  "after a power cut, the first boot has the old sysctl values and units, and the user's command runs again",
  async () => {
    const { whileArmed, afterBoot } = (await getResults()).powerCut
    assert.equal(whileArmed.trim().split('\n'), [
      'old disabled inactive',
      'new enabled active',
      'new has started',
      'net.ipv4.tcp_mtu_probing = 2',
      'net.ipv4.tcp_mtu_probing = 2',
      '0',
    ])
    assert.equal(afterBoot.trim().split('\n'), [
      'old enabled active',
      'new disabled inactive',
      'net.ipv4.tcp_mtu_probing = 0',
      'net.ipv4.tcp_syncookies = 2',
      '0',
    ])
  },
)

test.run()
