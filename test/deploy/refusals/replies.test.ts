/** An answer that is a refusal, or that cannot be parsed, is never taken for a fact about the host. */
import { test } from 'uvu'
import type { TabSeparatedFields } from '../../../scripts/lib/hosts/script-call.ts'
import * as assert from 'uvu/assert'
import { assertRefused, assertFailure, expectFailure } from '../../tools/assert-refused.ts'
import { listClusterGuests } from '../../../scripts/lib/proxmox/guests.ts'
import { parsePveObject } from '../../../scripts/lib/proxmox/pvesh.ts'
import { createHostCommandRunner, requireCommandSuccess } from '../../../scripts/lib/hosts/command-runner.ts'
import { runBatchedCommands } from '../../../scripts/lib/hosts/probe.ts'
import { inspectHost } from '../../../scripts/lib/hosts/state/inspect.ts'
import { validateStagedFiles } from '../../../scripts/lib/engine/step/files/validate.ts'
import {
  encodeBase64Text,
  refusalReply,
  createScriptedHosts,
  type ReplyScript,
} from '../../deployment/scripted-hosts.ts'
import { fakeSession, completeReply } from '../../deployment/raw-calls.ts'
import { rollBackGeneration } from '../../../scripts/lib/hosts/client/generation.ts'
import { removeQuorateStateFromHost } from '../../../scripts/lib/hosts/client/host-state.ts'
import { queryAptJob } from '../../../scripts/lib/hosts/client/packages.ts'
import { requestHaDisarm } from '../../../scripts/lib/hosts/client/proxmox-ha.ts'

function commandsOn(script: ReplyScript) {
  const { session, clock, keepLease } = createScriptedHosts(script)
  return createHostCommandRunner(session, clock, keepLease)
}

const inspected = (record: readonly string[]) => inspectHost('n1', createScriptedHosts({ inspect: [record] }).session)

test('a generation in an unknown state is refused', () =>
  assertRefused(inspected(['generation', 'g1', 'paused', '0']), 'malformed-reply', [
    'state',
    '"generation"',
    '"paused"',
  ]))

test('a command that exits with an error fails', () =>
  assertRefused(
    () => requireCommandSuccess('n1', 'the backup', { exit: 1, stdout: '', stderr: 'no room' }),
    'command-failed',
    ['exit 1', 'no room'],
  ))

test('a fence that is not a number is refused', () =>
  assertRefused(inspected(['fence', '-1']), 'malformed-reply', ['number', '"fence"', '"-1"']))

test('a count of guests that is not a number is refused', () =>
  assertRefused(inspected(['pve', 'mounted', '-', '-', 'n1:many', '-', 'none']), 'malformed-reply', [
    'guests',
    '"pve"',
    '"n1:many"',
  ]))

test('a public key that cannot be parsed is refused', () =>
  assertRefused(inspected(['key', 'vpn', 'a'.repeat(64), 'AAAA']), 'malformed-reply', ['"vpn"', 'RSA']))

test('a record that is not JSON is refused with the error of the parser', async () => {
  const { failure, cause } = await expectFailure(inspected(['deployed', '{"commit":']))
  assertFailure(failure, 'malformed-reply', ['/var/lib/quorate/deployed'])
  assert.instance(cause, SyntaxError)
})

test('a length of output that is not a number is refused', () =>
  assertRefused(
    runBatchedCommands('n1', createScriptedHosts({ probe: [['ran', '0', '0', 'many', '0']] }).session, [['true']]),
    'malformed-reply',
    ['stdoutBytes', '"ran"', '"many"'],
  ))

test('new files are not accepted if the host refuses to check them', () => {
  const { session } = createScriptedHosts({ validate: refusalReply('no room') })
  const check = { title: 'valid', run: ['true'], exit: [0], withinSeconds: 0 }
  return assertRefused(validateStagedFiles(session, 'n1', 'g1', [check]), 'validation-failed', ['n1', 'no room'], 3)
})

test('a probe that the host refuses fails with the reason of the host', () => {
  const { session } = createScriptedHosts({ probe: refusalReply('no room') })
  return assertRefused(runBatchedCommands('n1', session, [['true']]), 'host-refused', ['n1', 'no room'])
})

test('a command that the host refuses fails with the reason of the host', () =>
  assertRefused(commandsOn({ ask: refusalReply('no room') }).query('n1', ['true']), 'host-refused', ['n1', 'no room']))

test('a command without an exit code has not succeeded', () =>
  assertRefused(commandsOn({ ask: [['ended', '']] }).query('n1', ['true']), 'malformed-reply', [
    'exit',
    '"ended"',
    '""',
  ]))

test('a long command that vanishes without a result has not succeeded', () =>
  assertRefused(commandsOn({ tasked: [] }).run('n1', ['true']), 'command-unfinished'))

test('waiting for a long command fails after 12 hours', async () => {
  const { session, clock, keepLease } = createScriptedHosts({ tasked: [['running', '']] })
  await assertRefused(createHostCommandRunner(session, clock, keepLease).run('n1', ['true']), 'command-timeout', ['12'])
  assert.is(clock.now(), 12 * 3_600_000)
})

test('output of pvesh that is not JSON is refused', () =>
  assertRefused(() => parsePveObject('n1', 'ipcc_send_rec'), 'malformed-reply', ['JSON']))

test('a reply that is not a list is not taken for an empty one', () => {
  const commands = commandsOn({ ask: [['ended', '0', encodeBase64Text('null'), '']] })
  return assertRefused(listClusterGuests(commands, 'n1'), 'malformed-reply', ['not a JSON list'])
})

test('a guest without a node is refused', () => {
  const commands = commandsOn({ ask: [['ended', '0', encodeBase64Text('[{"vmid":100,"type":"lxc"}]'), '']] })
  return assertRefused(listClusterGuests(commands, 'n1'), 'malformed-reply', ['n1'])
})

/** A host that replies with exactly these records. */
const replying = (...records: readonly TabSeparatedFields[]) =>
  fakeSession(() => Promise.resolve({ records, refused: null }))

test('a reply without a required record is refused', async () => {
  const complete = completeReply('inspect')
  assert.is((await inspectHost('n1', replying(...complete))).fence, 0)
  for (const record of complete) {
    const session = replying(...complete.filter((other) => other !== record))
    await assertRefused(inspectHost('n1', session), 'malformed-reply', [`"${record[0]}"`])
  }
})

test('a record that appears twice is refused', () =>
  assertRefused(inspectHost('n1', replying(...completeReply('inspect'), ['fence', '7'])), 'malformed-reply', [
    '2 "fence"',
  ]))

test('a record with too many fields is refused', () =>
  assertRefused(inspected(['fence', '7', '8']), 'malformed-reply', ['"fence"', '2', '1']))

test('a file without a mode is refused', () =>
  assertRefused(inspected(['path', '/etc/motd', 'a'.repeat(64)]), 'malformed-reply', ['/etc/motd']))

test('a long malformed field is not quoted, because it may contain a secret', async () => {
  const { message } = await expectFailure(inspected(['text', '/etc/pve/user.cfg', `s3cret! ${'x'.repeat(40)}`]))
  assert.not.match(message, 's3cret')
})

test('a greeting from the login shell is ignored', async () => {
  assert.is(
    (await inspectHost('n1', replying(['Welcome to n1'], ...completeReply('inspect', [['fence', '7']])))).fence,
    7,
  )
})

test('a rollback without a result has not succeeded', () =>
  assertRefused(rollBackGeneration(replying(), { host: 'n1', generation: 'g1' }), 'malformed-reply', ['n1']))

test('a release without a result has not succeeded', () =>
  assertRefused(removeQuorateStateFromHost(replying(['state']), 'n1'), 'malformed-reply', ['"released"']))

test('an installation without an exit code has not succeeded', () =>
  assertRefused(queryAptJob(replying(['installing', 'install']), 'n1', { skipLines: 0 }), 'malformed-reply', [
    'exit',
    '"installing"',
  ]))

test('a request to disarm HA without a result has not succeeded', () =>
  assertRefused(requestHaDisarm(replying(), 'n1', { step: 's1', neededSeconds: 60 }), 'malformed-reply', ['"told"']))

test('a file that cannot be read does not fail the inspection, and matches no hash', async () => {
  const { paths } = await inspected(['path', '/etc/pve/corosync.conf', '', '', ''])
  assert.equal(paths['/etc/pve/corosync.conf'], { kind: 'file', content: '', mode: '', owner: '' })
})

test('a partly written journal line does not hide that a rollback has finished', async () => {
  const session = replying(['left', ''], ['reverted', 'deployer'])
  assert.is((await rollBackGeneration(session, { host: 'n1', generation: 'g1' })).kind, 'rolled-back')
})

test('a partly written line in the list of adopted files does not stop a release', () =>
  removeQuorateStateFromHost(
    replying(['kept', '/var/lib/quorate/adopted/a', '/etc/foa', '/etc/foo'], ['released']),
    'n1',
  ))

test.run()
