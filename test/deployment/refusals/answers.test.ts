/** An answer that is a refusal, or that cannot be parsed, is never taken for a fact about the host. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertRefused } from '../../tools/assert-refused.ts'
import { liveGuests, rowsIn } from '../../../scripts/lib/deployment/cluster/api.ts'
import { commandsOver, printed } from '../../../scripts/lib/deployment/host/commands.ts'
import { answersOf, runOn } from '../../../scripts/lib/deployment/host/probe.ts'
import { inspect } from '../../../scripts/lib/deployment/state/inspect.ts'
import { validate } from '../../../scripts/lib/deployment/step/files/stage.ts'
import { failureOf } from '../../tools/failure-of.ts'
import { base64, refusing, scriptedHosts, type Script } from '../scripted-hosts.ts'

function commandsOn(script: Script) {
  const { session, clock, keepLease } = scriptedHosts(script)
  return commandsOver(session, clock, keepLease)
}

const inspected = (record: readonly string[]) => inspect('n1', scriptedHosts({ inspect: [record] }).session)

test('a generation in an unknown state is refused', () =>
  assertRefused(inspected(['generation', 'g1', 'paused', '0']), 'its generation is said to be "paused"'))

test('a command that exits with an error fails', () =>
  assertRefused(
    () => printed('n1', 'the backup', { exit: 1, stdout: '', stderr: 'no room' }),
    'the backup failed (exit 1): no room',
  ))

test('a fence that is not a number is refused', () =>
  assertRefused(inspected(['fence', '-1']), 'its fence is said to be "-1"'))

test('a count of guests that is not a number is refused', () =>
  assertRefused(inspected(['pve', 'mounted', '-', '-', 'n1:many', '-', 'none']), 'of its cluster it says "many"'))

test('a public key that cannot be parsed is refused', () =>
  assertRefused(inspected(['key', 'vpn', 'a'.repeat(64), 'AAAA']), 'its key "vpn" is no RSA key'))

test('a record that is not JSON is refused with the error of the parser', async () => {
  const { failure, cause } = await failureOf(inspected(['deployed', '{"commit":']))
  assert.match(failure.what, '/var/lib/quorate/deployed is not what was written there')
  assert.instance(cause, SyntaxError)
})

test('a length of output that is not a number is refused', () =>
  assertRefused(() => answersOf('n1', [['ran', '0', '0', 'many', '0']], 1), 'is said to have printed "many" bytes'))

test('new files are not accepted if the host refuses to check them', () => {
  const { session } = scriptedHosts({ validate: refusing('no room') })
  const check = { title: 'valid', run: ['true'], exit: [0], withinSeconds: 0 }
  return assertRefused(validate(session, 'n1', 'g1', [check]), 'n1 does not accept the new files: no room', 3)
})

test('a probe that the host refuses fails with the reason of the host', () => {
  const { session } = scriptedHosts({ probe: refusing('no room') })
  return assertRefused(runOn('n1', session, [['true']]), 'n1 refuses to probe: no room')
})

test('a command that the host refuses fails with the reason of the host', () =>
  assertRefused(commandsOn({ ask: refusing('no room') }).ask('n1', ['true']), 'n1 refuses to answer: no room'))

test('a command without an exit code has not succeeded', () =>
  assertRefused(commandsOn({ ask: [['ended', '']] }).ask('n1', ['true']), 'it does not say how a command ended'))

test('a long command that vanishes without a result has not succeeded', () =>
  assertRefused(commandsOn({ tasked: [] }).run('n1', ['true']), 'a command has not come to its end'))

test('a long command is given up after 12 hours', async () => {
  const { session, clock, keepLease } = scriptedHosts({ tasked: [['running']] })
  await assertRefused(commandsOver(session, clock, keepLease).run('n1', ['true']), 'has been at work for 12 hours')
  assert.is(clock.now(), 12 * 3_600_000)
})

test('output of pvesh that is not JSON is refused', () =>
  assertRefused(() => rowsIn('n1', 'ipcc_send_rec'), 'it is not JSON'))

test('a guest without a node is refused', () => {
  const commands = commandsOn({ ask: [['ended', '0', base64('[{"vmid":100,"type":"lxc"}]')]] })
  return assertRefused(liveGuests(commands, 'n1'), 'a guest has no number, kind or node')
})

test.run()
