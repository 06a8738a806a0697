/** The host script in a lockstep step, on the host whose service is stopped while another host changes. */
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { inspectHost } from '../../scripts/lib/hosts/state/inspect.ts'
import { HostRefusedCallError } from '../../scripts/lib/hosts/call-errors.ts'
import { uploadAndStageHostFiles, type FileStagingRequest } from '../../scripts/lib/hosts/client/stage.ts'
import {
  callFencedVerb,
  contentSha256,
  createLocalHost,
  minimalManifest,
  type LocalHost,
} from '../deployment/local-host.ts'
import { rawQuery } from '../deployment/raw-calls.ts'

const test = suite<{ host: LocalHost }>('host script: lockstep')

const wanted: FileStagingRequest = {
  host: 'host',
  generation: 'g1',
  files: [
    {
      path: '/etc/web/web.conf',
      mode: '0644',
      owner: 'root:root',
      store: 'disk',
      expectedHash: contentSha256('old\n'),
      op: 'put',
      hash: contentSha256('new\n'),
      renderHash: contentSha256('rendered'),
      source: Buffer.from('new\n'),
      serial: null,
    },
  ],
  actions: [{ unit: 'web.service', do: 'start' }],
  copyRestoreActions: [],
  lockstep: { preActions: [{ unit: 'web.service', do: 'stop' }] },
  record: { manifest: minimalManifest, deployed: '{"commit":null}\n' },
}

const unfenced = (host: LocalHost, verb: string, ...args: string[]) =>
  rawQuery(host.session, 'host', verb, args, [], 60_000)
const file = (host: LocalHost) => host.read('/etc/web/web.conf')?.trim()
const state = async (host: LocalHost) => (await inspectHost('host', host.session)).generations[0]?.state

/** Logs each action on the unit, together with the content of its configuration file at that moment. */
const log = `case $1 in is-active | is-enabled) exit 0 ;; *web.service) ;; esac
read -r held <"$QUORATE_ROOT/etc/web/web.conf"
echo "$* $held" >>"$QUORATE_ROOT/said"`
const unitActions = (host: LocalHost) =>
  (host.read('/said') ?? '').split('\n').filter((line) => /^(--no-block )?(start|stop) web/.test(line))

async function armed(): Promise<LocalHost> {
  const host = await createLocalHost()
  host.write('/etc/web/web.conf', 'old\n')
  host.replace('systemctl', log)
  await uploadAndStageHostFiles(host.session, wanted)
  await callFencedVerb(host, 'arm', 'g1', '600')
  return host
}

test.before.each(async (context) => {
  context.host = await armed()
})
test.after.each(({ host }) => host.close())

test('the unit is stopped before its file changes and started afterwards, and activation requires that stop', async ({
  host,
}) => {
  const error = await callFencedVerb(host, 'activate', 'g1').catch((thrown: unknown) => thrown)
  assert.instance(error, HostRefusedCallError)
  assert.is(file(host), 'old')
  await callFencedVerb(host, 'begin', 'g1')
  assert.is(file(host), 'old')
  await callFencedVerb(host, 'activate', 'g1')
  assert.equal(unitActions(host), ['stop web.service old', 'start web.service new'])
})

test('a rollback after the unit was stopped starts it with the old file', async ({ host }) => {
  await callFencedVerb(host, 'begin', 'g1')
  await unfenced(host, 'timer', 'g1')
  assert.is(await state(host), 'reverted')
  assert.is(unitActions(host).at(-1), 'start web.service old')
})

test('a rollback after activation stops the unit, and starts it only with the old file', async ({ host }) => {
  await callFencedVerb(host, 'begin', 'g1')
  await callFencedVerb(host, 'activate', 'g1')
  await unfenced(host, 'timer', 'g1')
  const after = unitActions(host).slice(2)
  assert.is(after[0], 'stop web.service new')
  assert.ok(after.slice(1).every((line) => line === 'start web.service old'))
  assert.is(file(host), 'old')
})

for (const end of ['confirm', 'revert'] as const) {
  test(`on a prepared host the timer only stops the unit, and a later ${end} starts it with the right file`, async ({
    host,
  }) => {
    await callFencedVerb(host, 'begin', 'g1')
    await callFencedVerb(host, 'activate', 'g1')
    await callFencedVerb(host, 'prepare', 'g1')
    await unfenced(host, 'timer', 'g1')
    assert.is(await state(host), 'prepared')
    assert.is(file(host), 'new')
    assert.is(unitActions(host).at(-1), 'stop web.service new')
    await callFencedVerb(host, end, 'g1')
    assert.is(await state(host), end === 'confirm' ? 'done' : 'reverted')
    assert.is(unitActions(host).at(-1), end === 'confirm' ? 'start web.service new' : 'start web.service old')
  })
}

test('the rollback of a prepared host whose timer has fired starts a new timer, which finishes it after a kill', async ({
  host,
}) => {
  await callFencedVerb(host, 'begin', 'g1')
  await callFencedVerb(host, 'activate', 'g1')
  await callFencedVerb(host, 'prepare', 'g1')
  await unfenced(host, 'timer', 'g1')
  host.write('/var/lib/quorate/generations/g1/deadline', '0 another-boot 600\n')
  host.replace(
    'systemd-run',
    'echo "$*" >>"$QUORATE_ROOT/timers"\n[ -e "$QUORATE_ROOT/var/lib/quorate/generations/g1/prepared" ] || exit 1',
  )
  host.killAt(6)
  await callFencedVerb(host, 'revert', 'g1').catch(() => {})
  assert.equal([host.wasKilled(), await state(host)], [true, 'reverting'])
  assert.match(host.read('/timers') ?? '', '--on-active=10')
  await unfenced(host, 'timer', 'g1')
  assert.is(await state(host), 'reverted')
  assert.equal([file(host), unitActions(host).at(-1)], ['old', 'start web.service old'])
})

test('if a rollback cannot stop the unit, the retry stops and starts it', async ({ host }) => {
  await callFencedVerb(host, 'begin', 'g1')
  await callFencedVerb(host, 'activate', 'g1')
  host.replace('systemctl', `${log}\ncase $* in stop*web*) exit 1 ;; esac`)
  await callFencedVerb(host, 'revert', 'g1')
  assert.is(await state(host), 'reverting')
  host.replace('systemctl', log)
  const before = unitActions(host).length
  await unfenced(host, 'timer', 'g1')
  assert.is(await state(host), 'reverted')
  assert.equal(unitActions(host).slice(before), ['stop web.service old', 'start web.service old'])
})

test('a unit that was started while its old file could not be restored is stopped before the retry restores it', async ({
  host,
}) => {
  await callFencedVerb(host, 'begin', 'g1')
  await callFencedVerb(host, 'activate', 'g1')
  host.replace('install', 'exit 1')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal([await state(host), file(host), unitActions(host).at(-1)], ['reverting', 'new', 'start web.service new'])
  host.replace('install', 'exec /usr/bin/install "$@"')
  const before = unitActions(host).length
  await unfenced(host, 'timer', 'g1')
  assert.equal([await state(host), file(host)], ['reverted', 'old'])
  assert.equal([unitActions(host)[before], unitActions(host).at(-1)], ['stop web.service new', 'start web.service old'])
})

test('confirming a prepared host in time neither stops nor starts its unit', async ({ host }) => {
  await callFencedVerb(host, 'begin', 'g1')
  await callFencedVerb(host, 'activate', 'g1')
  await callFencedVerb(host, 'prepare', 'g1')
  const before = unitActions(host).length
  await callFencedVerb(host, 'confirm', 'g1')
  assert.is(unitActions(host).length, before)
  assert.is(await state(host), 'done')
})

test('a run that was taken over cannot send begin, hold or prepare', async ({ host }) => {
  await callFencedVerb(host, 'begin', 'g1')
  await callFencedVerb(host, 'activate', 'g1')
  await rawQuery(host.session, 'host', 'fence', [], [['raise', '2', 'other']], 10_000)
  for (const verb of ['begin', 'hold', 'prepare']) {
    const error = await callFencedVerb(host, verb, 'g1').catch((thrown: unknown) => thrown)
    assert.is(error instanceof HostRefusedCallError ? error.exit : error, 5, verb)
  }
  assert.is(await state(host), 'armed')
  assert.is(unitActions(host).length, 2)
})

test('after a kill during begin, activate or revert, the timer leaves the unit running with the old file', async () => {
  const verbs = ['begin', 'activate', 'revert']
  let kills = 0
  for (const [index, verb] of verbs.entries()) {
    for (let at = 2; ; at += 5) {
      const host = await armed()
      try {
        for (const before of verbs.slice(0, index)) await callFencedVerb(host, before, 'g1')
        host.killAt(at)
        await callFencedVerb(host, verb, 'g1').catch(() => {})
        if (!host.wasKilled()) break
        kills += 1
        await unfenced(host, 'timer', 'g1')
        assert.equal([await state(host), file(host)], ['reverted', 'old'], `${verb}, killed at call ${at}`)
        assert.is(
          unitActions(host).at(-1) ?? 'start web.service old',
          'start web.service old',
          `${verb}, killed at call ${at}`,
        )
      } finally {
        host.close()
      }
    }
  }
  assert.ok(kills > 6, `only ${kills} kills were tried`)
})

test("the boot guard restores the old file, but keeps the unit stopped until the other hosts' timers have fired", async ({
  host,
}) => {
  await callFencedVerb(host, 'begin', 'g1')
  await callFencedVerb(host, 'activate', 'g1')
  host.replace('systemd-run', 'echo "$*" >>"$QUORATE_ROOT/timers"')
  await unfenced(host, 'guard')
  assert.is(file(host), 'old')
  assert.is(await state(host), 'reverting')
  const after = unitActions(host).slice(2)
  assert.ok(after.length > 0 && after.every((line) => line === '--no-block stop web.service old'), after.join())
  assert.match(host.read('/timers') ?? '', '--on-active=600')
  await unfenced(host, 'timer', 'g1')
  assert.is(await state(host), 'reverted')
  assert.is(unitActions(host).at(-1), 'start web.service old')
})

test('on a prepared host, the boot guard keeps the new file and does not start the unit', async ({ host }) => {
  await callFencedVerb(host, 'begin', 'g1')
  await callFencedVerb(host, 'activate', 'g1')
  await callFencedVerb(host, 'prepare', 'g1')
  await unfenced(host, 'guard')
  assert.is(await state(host), 'prepared')
  assert.is(file(host), 'new')
  assert.match(unitActions(host).at(-1) ?? '', '--no-block stop web.service')
})

test('on a host that was only armed, the boot guard neither stops nor starts the unit', async ({ host }) => {
  await unfenced(host, 'guard')
  assert.is(await state(host), 'reverted')
  assert.equal(unitActions(host), [])
})

test.run()
