/** What a rollback does about actions that fail. Runs the real host script on a folder, with test doubles of the programs. */
import * as assert from 'uvu/assert'
import type { HostAction } from '../../renderers/renderer.ts'
import { activateGeneration, rollBackGeneration } from '../../scripts/lib/hosts/client/generation.ts'
import type { ActionNotes, FileStagingRequest } from '../../scripts/lib/hosts/client/stage.ts'
import { expectFailure } from '../tools/assert-refused.ts'
import { callFencedVerb, type LocalHost } from '../deployment/local-host.ts'
import { rawQuery } from '../deployment/raw-calls.ts'
import { generationFolder, givenArmed, managedFilePath, refusalSuite } from './refusals/refusal-cases.ts'

const { test } = refusalSuite('failed actions in a rollback')

const g1 = { host: 'host', generation: 'g1' }
const load: HostAction = { run: ['load'] }
const noNotes: ActionNotes = { isEssential: false, added: [], retired: [], restored: [], replaced: [] }
const journalPath = `${generationFolder}/journal`

async function arm(
  host: LocalHost,
  actions: readonly HostAction[],
  notes: Partial<ActionNotes> = {},
  more: Partial<FileStagingRequest> = {},
) {
  for (const setUp of givenArmed({ actions, actionNotes: { ...noNotes, ...notes }, ...more })) await setUp(host)
}

/** A failed activation is as good a start as a finished one. */
async function activate(...args: Parameters<typeof arm>) {
  await arm(...args)
  await callFencedVerb(args[0], 'activate', 'g1').catch(() => {})
}

/** A program that logs its runs, and fails unless the managed file has this content. */
const givenLoader = (host: LocalHost, content: string, name = 'load') =>
  host.replace(
    name,
    `echo ${name} >>"$QUORATE_ROOT/runs"; grep -q ${content} "$QUORATE_ROOT${managedFilePath}" || { echo refused >&2; exit 1; }`,
  )

/** web.service and ssh.service run until a restart with the old file, and systemd knows no other unit. */
const givenUnitsThatStayDown = (host: LocalHost) =>
  host.replace(
    'systemctl',
    `case "$1 $2" in
    *.timer | *quorate-guard.service | daemon-reload*) ;;
    'is-active web.service' | 'is-active ssh.service') [ ! -e "$QUORATE_ROOT/down" ] ;;
    'restart web.service' | 'restart ssh.service') grep -q new "$QUORATE_ROOT${managedFilePath}" || { : >"$QUORATE_ROOT/down"; exit 1; } ;;
    is-*) exit 4 ;;
    *) echo "Unit $2 not found." >&2; exit 5 ;;
    esac`,
  )

const runs = (host: LocalHost) => host.read('/runs')?.trim().split('\n') ?? []
const isClosed = (host: LocalHost) => host.read(`${generationFolder}/reverted`) !== null
const unattended = (host: LocalHost, verb: string, ...args: string[]) =>
  rawQuery(host.session, 'host', verb, args, [], 60_000)
const useUpQuickTries = (host: LocalHost) => host.write(journalPath, `${host.read(journalPath)}${'stuck\n'.repeat(30)}`)

/** Returns the failures of a closed step, or "stuck". */
async function rollBack(host: LocalHost, isFinal = false) {
  const result = await rollBackGeneration(host.session, g1, { isFinal })
  if (result.kind === 'stuck') return 'stuck'
  assert.equal([host.read(managedFilePath), isClosed(host)], ['old\n', true])
  return result.failures.map(({ problem, usedToWork }) => `${usedToWork ? 'old' : 'new'}: ${problem}`)
}

for (const [title, notes, expected] of [
  ['a new command', { added: [0] }, 'new'],
  ['a new command of an essential step', { added: [0], isEssential: true }, 'new'],
  ['a command that used to work', {}, 'old'],
] as const)
  test(`${title} is tried once by the timer, which closes the step and keeps the error for the deployer`, async ({
    host,
  }) => {
    givenLoader(host, 'new')
    await activate(host, [load], notes)
    await unattended(host, 'timer', 'g1')
    assert.ok(isClosed(host))
    assert.equal(await rollBack(host), [`${expected}: load (refused)`])
    assert.equal(runs(host), ['load', 'load'])
  })

test('after a reboot, the timer tries a command once and closes the step', async ({ host }) => {
  givenLoader(host, 'new')
  await activate(host, [load], { added: [0] }, { rollback: { rerun: true } })
  for (const verb of ['early', 'guard']) await unattended(host, verb)
  assert.equal([runs(host).length, isClosed(host)], [1, false])
  await unattended(host, 'timer', 'g1')
  assert.equal([runs(host).length, isClosed(host)], [2, true])
})

test('a new command that takes the host down is not run after every boot', async ({ host }) => {
  // The real timeout would give the command a process group of its own.
  host.replace(
    'timeout',
    '[ "$4" != load ] || { echo load >>"$QUORATE_ROOT/runs"; kill -KILL 0; }\nexec /usr/bin/timeout "$@"',
  )
  await activate(host, [load], { added: [0] }, { rollback: { rerun: true } })
  for (let boot = 0; boot < 3; boot += 1) await unattended(host, 'timer', 'g1').catch(() => {})
  assert.equal(await rollBack(host), ['new: load (the host or the rollback stopped twice while it ran)'])
  assert.is(runs(host).length, 3)
})

test('a command that hangs is stopped, and closes the step', async ({ host }) => {
  host.replace('timeout', '[ "$4" != load ] || exit 124\nexec /usr/bin/timeout "$@"')
  await activate(host, [load], { added: [0] })
  assert.match(String(await rollBack(host)), /^new: load \(too slow, stopped after 600 s/)
})

test('the command that a new one has replaced loads the old files', async ({ host }) => {
  givenLoader(host, 'new')
  givenLoader(host, 'old', 'former')
  await activate(host, [load], { added: [0], replaced: [{ after: 0, action: { run: ['former'] } }] })
  assert.equal(await rollBack(host), ['new: load (refused)'])
  assert.equal(runs(host), ['load', 'load', 'former'])
})

for (const verb of ['enable', 'start', 'reload', 'restart'] as const)
  test(`a unit that does not exist needs no rollback after "${verb}"`, async ({ host }) => {
    givenUnitsThatStayDown(host)
    await activate(host, [{ unit: 'wbe.service', do: verb }], { added: [0] })
    assert.equal(await rollBack(host), [])
  })

test('a unit that does not exist does not keep a step open at boot', async ({ host }) => {
  givenUnitsThatStayDown(host)
  await activate(host, [{ unit: 'wbe.service', do: 'enable' }], { added: [0] })
  for (const verb of ['early', 'guard']) await unattended(host, verb)
  assert.ok(isClosed(host))
})

test('a masked unit that still runs is reported at once', async ({ host }) => {
  host.replace('systemctl', '[ "$1" != restart ] || { echo masked >&2; exit 1; }')
  await activate(host, [{ unit: 'web.service', do: 'restart' }], { added: [0] })
  assert.equal(await rollBack(host), ['new: systemctl restart web.service (masked)'])
})

test("a unit that does not come back is retried, until a deployer's final call closes the step", async ({ host }) => {
  givenUnitsThatStayDown(host)
  await activate(host, [{ unit: 'web.service', do: 'restart' }], { added: [0] })
  assert.is(await rollBack(host), 'stuck')
  assert.equal(await rollBack(host, true), ['old: systemctl restart web.service (exited with 1)'])
})

for (const isEssential of [false, true])
  test(`the timer ${isEssential ? 'never gives up a unit of an essential step' : 'gives up a unit after five minutes'}`, async ({
    host,
  }) => {
    givenUnitsThatStayDown(host)
    await activate(host, [{ unit: 'web.service', do: 'restart' }], { isEssential })
    await unattended(host, 'timer', 'g1')
    assert.not.ok(isClosed(host))
    useUpQuickTries(host)
    await unattended(host, 'timer', 'g1')
    assert.is(isClosed(host), !isEssential)
  })

test('a command of an essential step that used to work is retried until a deployer has logged in', async ({ host }) => {
  givenLoader(host, 'new')
  await activate(host, [load], { isEssential: true })
  assert.is(await rollBack(host), 'stuck')
  assert.equal(await rollBack(host, true), ['old: load (refused)'])
})

for (const action of [
  { unit: 'ssh.service', do: 'restart' },
  { run: ['ifreload', '-a'] },
  { run: ['corosync-cfgtool', '-R'] },
] as const)
  test(`${JSON.stringify(action)} is never given up, even if it is new`, async ({ host }) => {
    givenUnitsThatStayDown(host)
    if ('run' in action) givenLoader(host, 'new', action.run[0])
    await activate(host, [action], { added: [0] })
    useUpQuickTries(host)
    assert.is(await rollBack(host, true), 'stuck')
  })

test('a new ifreload that has never worked does not keep the step open', async ({ host }) => {
  givenLoader(host, 'neither', 'ifreload')
  await activate(host, [{ run: ['ifreload', '-a'] }], { added: [0] })
  assert.equal(await rollBack(host, true), ['old: ifreload -a (refused)'])
})

for (const [name, expected] of [
  ['kernel.modules_disabled', /^old: kernel.modules_disabled is 1 instead of 0/],
  ['net.ipv4.ip_forward', /^stuck$/],
] as const)
  test(`only the network keeps a step open if ${name} cannot be restored`, async ({ host }) => {
    host.replace('sysctl', `[ -e "$QUORATE_ROOT/runs" ] && echo '${name} = 1' || echo '${name} = 0'`)
    givenLoader(host, '.')
    await activate(host, [load], {}, { rollback: { state: ['sysctl'] } })
    assert.match(String(await rollBack(host, true)), expected)
  })

test('a step goes on after an optional action fails, but not after a running unit rejects the files', async ({
  host,
}) => {
  givenLoader(host, 'old')
  host.replace(
    'systemctl',
    'case "$1 $2" in "reload plain.service") echo "Job type reload is not applicable" >&2; exit 3 ;; reload*) exit 1 ;; esac',
  )
  const actions = [load, { unit: 'plain.service', do: 'reload' }, { unit: 'web.service', do: 'reload' }] as const
  await arm(host, actions, { retired: [0, 1, 2] })
  const { failure } = await expectFailure(activateGeneration(host.session, g1, { seconds: 60 }))
  assert.match(failure.what, 'systemctl reload web.service exited with 1')
})

test.run()
