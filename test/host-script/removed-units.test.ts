/** Units whose files a step removes. Runs the real host script on a folder, with a test double of systemctl. */
import * as assert from 'uvu/assert'
import type { HostAction } from '../../renderers/renderer.ts'
import { stopAndDisableActions } from '../../renderers/shared/units/systemd.ts'
import { callFencedVerb, contentSha256, type LocalHost } from '../deployment/local-host.ts'
import { rawQuery } from '../deployment/raw-calls.ts'
import { expectFailure } from '../tools/assert-refused.ts'
import {
  givenArmed,
  givenFailingProgram,
  givenFile,
  givenProgram,
  givenProgramHook,
  refusalSuite,
} from './refusals/refusal-cases.ts'

const { test } = refusalSuite('units whose files are removed')

function givenRemoval(file: string, actions: readonly HostAction[]) {
  const path = `/etc/systemd/system/${file}`
  const log = `case $1 in stop | start | --no-block | disable | enable | reset-failed) ;; *) exit 0 ;; esac
    [ -e "$QUORATE_ROOT${path}" ] && file=with || file=without
    [ "$2" = quorate-guard.service ] || echo "$* $file" >>"$QUORATE_ROOT/calls"`
  const removed = { path, mode: '0644', owner: 'root:root', store: 'disk', op: 'remove' } as const
  const files = [{ ...removed, expectedHash: contentSha256('unit') }]
  return [givenFile(path, 'unit'), ...givenArmed({ files, actions }), givenProgram('systemctl', log)]
}

const readCalls = (host: LocalHost) => host.read('/calls')?.trim().split('\n') ?? []

const command = { run: ['true'] }
const cases = [
  ['a unit is stopped before its file is removed', 'web.timer', 'web.timer', [], 'with'],
  ['an instance is stopped before its template is removed', 'web@.service', 'web@a.service', [], 'with'],
  [
    "a user's unit keeps its place in the order, and is stopped after an earlier command",
    'web.timer',
    'web.timer',
    [command],
    'without',
  ],
  ["quorate's own unit is stopped first in a merged step", 'quorate-x.timer', 'quorate-x.timer', [command], 'with'],
] as const

for (const [title, file, unit, earlier, state] of cases)
  test(title, async ({ host }) => {
    for (const setUp of givenRemoval(file, [...earlier, ...stopAndDisableActions(unit)])) await setUp(host)
    await callFencedVerb(host, 'activate', 'g1')
    assert.equal(readCalls(host), [`stop ${unit} ${state}`, `disable ${unit} ${state}`, `reset-failed ${file} without`])
  })

test('a rollback starts the unit again, even if no file had changed yet', async ({ host }) => {
  for (const setUp of givenRemoval('web.timer', stopAndDisableActions('web.timer'))) await setUp(host)
  givenFailingProgram('systemctl', 'disable*')(host)
  await expectFailure(callFencedVerb(host, 'activate', 'g1'))
  await callFencedVerb(host, 'revert', 'g1', 'deployer')
  const calls = readCalls(host).filter((call) => call.includes('web.timer'))
  assert.equal(
    calls,
    ['stop', 'reset-failed', 'start', 'enable'].map((verb) => `${verb} web.timer with`),
  )
})

for (const [moment, program, pattern] of [
  ['before it is disabled', 'systemctl', 'disable*'],
  ['before its file is removed', 'mv', '*/web.timer\\ *'],
] as const)
  test(`a stopped unit runs again after a power cut ${moment}`, async ({ host }) => {
    for (const setUp of givenRemoval('web.timer', stopAndDisableActions('web.timer'))) await setUp(host)
    givenProgramHook(program, pattern, 'kill -KILL 0')(host)
    await expectFailure(callFencedVerb(host, 'activate', 'g1'))
    const beforeBoot = readCalls(host)
    assert.is(beforeBoot[0], 'stop web.timer with')
    for (const verb of ['early', 'guard']) await rawQuery(host.session, 'host', verb, [], [], 60_000)
    assert.equal(
      readCalls(host)
        .slice(beforeBoot.length)
        .filter((call) => call.includes('web.timer')),
      ['--no-block start', 'enable', '--no-block start'].map((verb) => `${verb} web.timer with`),
    )
    assert.is(host.read('/etc/systemd/system/web.timer'), 'unit')
  })

test.run()
