/** How the host script behaves when the host itself has problems. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import * as assert from 'uvu/assert'
import type { HostAction } from '../../renderers/renderer.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { fullHostShellScript } from '../../scripts/lib/host-script/host-script.ts'
import { formatHostScriptCall } from '../../scripts/lib/hosts/script-call.ts'
import { emptyHostInspectionQuery, inspectHost } from '../../scripts/lib/hosts/state/inspect.ts'
import { runBatchedCommands } from '../../scripts/lib/hosts/probe.ts'
import { recoverFromKilledDeployment } from '../../scripts/lib/engine/after-failure/killed-run.ts'
import { rollBackStepOnAllHosts } from '../../scripts/lib/engine/step/roll-back-step.ts'
import { uploadAndStageHostFiles, type StagedFile } from '../../scripts/lib/hosts/client/stage.ts'
import {
  suiteWithHost,
  injectBeforeSwap,
  callFencedVerb,
  contentSha256,
  minimalManifest,
  type LocalHost,
} from '../deployment/local-host.ts'
import type { StepJob } from '../../scripts/lib/engine/step/job.ts'
import type { StepContext } from '../../scripts/lib/engine/step/context.ts'
import { expectFailure } from '../tools/assert-refused.ts'
import { rawWrite, rawQuery, fakeSession } from '../deployment/raw-calls.ts'
import { runProbeCommands } from '../../scripts/lib/hosts/client/commands.ts'

const test = suiteWithHost('host script: faults on the host', { '/etc/web/web.conf': 'old\n' })

const state = async (host: LocalHost) =>
  (await inspectHost('host', host.session)).generations.find(({ name }) => name === 'g1')?.state
const restart: HostAction = { unit: 'web.service', do: 'restart' }
const count = (host: LocalHost, line: string) => host.systemctlCalls().filter((each) => each === line).length
const journal = (host: LocalHost) => host.read('/var/lib/quorate/generations/g1/journal') ?? ''

function put(path: string, before: string, after: string, store: 'disk' | 'pmxcfs' = 'disk'): StagedFile {
  const place = { path, mode: '0644', owner: 'root:root', store, expectedHash: contentSha256(before) } as const
  const source = Buffer.from(after)
  return {
    ...place,
    op: 'put',
    hash: contentSha256(after),
    renderHash: contentSha256(`rendered ${after}`),
    source,
    serial: null,
  }
}

function gone(path: string, before: string): StagedFile {
  return { path, mode: '0644', owner: 'root:root', store: 'disk', expectedHash: contentSha256(before), op: 'remove' }
}

async function activated(host: LocalHost, files: readonly StagedFile[], acts: readonly HostAction[] = [restart]) {
  await armed(host, files, acts)
  await callFencedVerb(host, 'activate', 'g1')
}

async function armed(host: LocalHost, files: readonly StagedFile[], actions: readonly HostAction[] = [restart]) {
  await uploadAndStageHostFiles(host.session, {
    host: 'host',
    generation: 'g1',
    files,
    actions,
    copyRestoreActions: [],
    record: { manifest: minimalManifest, deployed: '{}\n' },
  })
  await callFencedVerb(host, 'arm', 'g1', '600')
}

const web = put('/etc/web/web.conf', 'old\n', 'new\n')

/** Starts a process that holds one of the host script's locks until the process is ended. */
async function holdLock(host: LocalHost, name: string): Promise<ChildProcess> {
  const path = join(host.root, 'var/lib/quorate', name)
  const child = spawn('flock', [path, '-c', 'echo held; read -r _'], { stdio: ['pipe', 'pipe', 'ignore'] })
  await once(child.stdout, 'data')
  return child
}

async function releaseLock(child: ChildProcess): Promise<void> {
  child.stdin?.end()
  await once(child, 'exit')
}

function tools(host: LocalHost): StepContext {
  let now = 0
  const pass = (ms: number) => Promise.resolve(void (now += ms))
  return {
    session: host.session,
    clock: { now: () => now, sleep: pass } as StepContext['clock'],
    report: () => {},
  }
}

const job = {
  step: { ids: [1] },
  steps: 1,
  stages: [{ host: 'host', generation: 'g1' }],
} as unknown as StepJob

test('a call that is cut off at any point does nothing', async ({ host }) => {
  await activated(host, [web])
  await callFencedVerb(host, 'confirm', 'g1')
  const whole = formatHostScriptCall(
    'prune',
    [],
    [
      ['fence', '1', 'token'],
      ['keep', "it's"],
      ['keep', 'g1'],
    ],
  )
  // A call that is cut off right after a quote is a complete shell command. Cut off anywhere else, it is not.
  const lengths = Array.from({ length: whole.length - "'\n".length }, (_, index) => index)
  for (const length of lengths.filter((at) => at % 3 === 0 || whole[at - 1] === "'")) {
    const script = `${fullHostShellScript}\n${whole.slice(0, length)}`
    const child = spawn('/bin/sh', ['-s'], {
      env: { ...process.env, QUORATE_ROOT: host.root },
      stdio: ['pipe', 'pipe', 'ignore'],
    })
    child.stdin.end(script)
    await once(child, 'close')
    assert.is(await state(host), 'done', `after ${JSON.stringify(whole.slice(0, length))}`)
  }
})

for (const [what, name] of [
  ['the plan', 'plan'],
  ['the previous state of a file', 'old/0.is'],
] as const) {
  test(`nothing counts as staged if ${what} cannot be written completely`, async ({ host }) => {
    await callFencedVerb(host, 'open', 'g1')
    const folder = '/var/lib/quorate/generations/g1'
    host.write(`${folder}/new/0`, 'new\n')
    // Simulates a full disk.
    symlinkSync('/dev/full', join(host.root, folder, name))
    const file = [
      'file',
      '0',
      'put',
      '/etc/web/web.conf',
      '0644',
      'root:root',
      'disk',
      contentSha256('new\n'),
      contentSha256('old\n'),
      'x',
      '-',
    ]
    const lines = [
      [...file, '-', '-'],
      ['act', 'systemctl', 'restart', 'web.service'],
    ]
    const error = await expectFailure(rawWrite(host.session, 'host', 'stage', ['g1'], lines, 60_000))
    assert.match(error.message, name === 'plan' ? 'cannot write the plan' : 'cannot record the previous state')
    assert.is(await state(host), 'open')
  })
}

test('the rollback timer waits for the state lock without a time limit', async ({ host }) => {
  await activated(host, [web])
  // Makes flock time out immediately instead of after 30 s.
  host.replace('flock', '[ "$1" != -w ] || exit 1\nexec /usr/bin/flock "$@"')
  const holder = await holdLock(host, 'lock')
  const timer = rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
  await sleep(300)
  await releaseLock(holder)
  assert.is((await timer).refused, null)
  assert.is(host.read('/etc/web/web.conf'), 'old\n')
})

function mounted(host: LocalHost): void {
  host.write('/etc/pve/.version', '')
  host.write('/etc/pve/shared.cfg', 'old\n')
}

/** Leaves /etc/pve empty, as it is while pve-cluster is stopped. Returns a function that mounts it again. */
function unmounted(host: LocalHost): () => void {
  const [tree, away] = [join(host.root, 'etc/pve'), join(host.root, 'pve.db')]
  renameSync(tree, away)
  mkdirSync(tree)
  return () => {
    assert.equal(readdirSync(tree), [], 'nothing was written to the unmounted folder')
    rmSync(tree, { recursive: true })
    renameSync(away, tree)
  }
}

for (const [what, file, after] of [
  ['changed', put('/etc/pve/shared.cfg', 'old\n', 'new\n', 'pmxcfs'), 'new\n'],
  ['added', { ...put('/etc/pve/added.cfg', '', 'new\n', 'pmxcfs'), expectedHash: 'absent' }, 'new\n'],
  ['removed', { ...gone('/etc/pve/shared.cfg', 'old\n'), store: 'pmxcfs' }, null],
] as const) {
  test(`while /etc/pve is not mounted, a file in it is neither ${what} nor rolled back`, async ({ host }) => {
    mounted(host)
    const before = host.read(file.path)
    await armed(host, [file])
    const mount = unmounted(host)
    assert.match(
      (await expectFailure(callFencedVerb(host, 'activate', 'g1'))).message,
      'cannot be written: /etc/pve is not mounted',
    )
    mount()
    await callFencedVerb(host, 'activate', 'g1')
    assert.is(host.read(file.path), after)

    const mountAgain = unmounted(host)
    const { records } = await callFencedVerb(host, 'revert', 'g1')
    assert.equal(records.at(-1)?.slice(0, 2), ['stuck', Buffer.from(` ${file.path}`).toString('base64')])
    mountAgain()
    await rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
    assert.equal([host.read(file.path), await state(host)], [before, 'reverted'])
  })
}

test('while a write to /etc/pve hangs, files on disk are still rolled back and their units restarted', async ({
  host,
}) => {
  mounted(host)
  await activated(host, [web, put('/etc/pve/shared.cfg', 'old\n', 'new\n', 'pmxcfs')])
  host.replace('flock', '[ "$1 $3" != "-w 8" ] || set -- -w 1 8\nexec /usr/bin/flock "$@"')
  const holder = await holdLock(host, 'lock.pmxcfs')
  const before = count(host, 'restart web.service')
  const first = await rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
  assert.ok(first.records.some(([kind]) => kind === 'stuck'))
  assert.equal([host.read('/etc/web/web.conf'), host.read('/etc/pve/shared.cfg')], ['old\n', 'new\n'])
  assert.is(count(host, 'restart web.service'), before + 1)
  await rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
  assert.is(count(host, 'restart web.service'), before + 1, 'restarted only once, despite retries')
  await releaseLock(holder)
  await rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
  assert.equal([host.read('/etc/pve/shared.cfg'), await state(host)], ['old\n', 'reverted'])
  assert.is(count(host, 'restart web.service'), before + 2, 'restarted once more when all files are restored')
})

test('a step that is rolled back while its write to /etc/pve hangs ends with the old content', async ({ host }) => {
  mounted(host)
  const files = [put('/etc/pve/shared.cfg', 'old\n', 'new\n', 'pmxcfs')]
  await uploadAndStageHostFiles(host.session, {
    host: 'host',
    generation: 'g1',
    files,
    actions: [],
    copyRestoreActions: [],
    record: { manifest: minimalManifest, deployed: '{}\n' },
  })
  await callFencedVerb(host, 'arm', 'g1', '600')
  // The rename hangs, as pmxcfs does without quorum.
  host.replace(
    'mv',
    'case $3 in */etc/pve/shared.cfg) [ -e "$QUORATE_ROOT/slow" ] || { : >"$QUORATE_ROOT/slow"; sleep 2; } ;; esac\nexec /bin/mv "$@"',
  )
  const activation = rawWrite(host.session, 'host', 'activate', ['g1'], [], 60_000).catch((error: unknown) => error)
  while (!existsSync(join(host.root, 'slow'))) await sleep(20)
  await rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
  await activation
  assert.equal([host.read('/etc/pve/shared.cfg'), await state(host)], ['old\n', 'reverted'])
})

test('a command whose result cannot be recorded counts as failed', async ({ host }) => {
  host.replace('timeout', 'rm -rf "$QUORATE_ROOT"/run/quorate.*')
  const error = await expectFailure(runBatchedCommands('host', host.session, [['false']]))
  assert.match(error.message, 'is /run full?')
})

test('a command always runs the program of that name, never a shell builtin', async ({ host }) => {
  host.replace('test', 'echo program')
  const answers = await runBatchedCommands('host', host.session, [['test', '-e', '/'], ['exit'], ['cd', '/']])
  assert.is(answers[0]?.stdout, 'program\n')
  assert.equal(
    answers.slice(1).map(({ exit }) => exit),
    [127, 127],
  )
})

test('slow parallel commands are killed at the timeout, even if they ignore SIGTERM, and the others keep their results', async ({
  host,
}) => {
  const stubborn = 'trap : TERM; echo $$ >"$QUORATE_ROOT/pid"; while :; do sleep 1; done'
  const slow = ['exit 3', 'sleep 60', stubborn, 'sleep 0.2; echo said; exit 7'].map((text) => ['run', 'sh', '-c', text])
  const all = [...slow, ['run', 'no-such-program'], ...Array.from({ length: 5 }, () => ['run', 'echo', 'more'])]
  const { records } = await rawQuery(host.session, 'host', 'probe', ['1'], all, 60_000)
  const replayed = fakeSession(() => Promise.resolve({ records, refused: null }))
  const answers = await runProbeCommands(replayed, 'host', all, { retry: false })
  assert.equal(
    answers.map(({ exit }) => exit),
    [3, 124, 124, 7, 127, 0, 0, 0, 0, 0],
  )
  assert.is(answers.map(({ stdout }) => stdout).join(''), `said\n${'more\n'.repeat(5)}`)
  // A process that has exited but is not yet reaped has an empty command line.
  const words = `/proc/${(host.read('/pid') ?? '').trim()}/cmdline`
  const goesOn = () => existsSync(words) && readFileSync(words, 'utf8') !== ''
  for (let looks = 0; goesOn() && looks < 200; looks += 1) await sleep(20)
  assert.is(goesOn(), false, 'no process is left running')
})

test("two guests can be created at once, and neither replaces the boot guard's script", async ({ host }) => {
  await armed(host, [web])
  host.write('/var/lib/quorate/host.sh', 'of an earlier version\n')
  const script = ['script', Buffer.from(fullHostShellScript).toString('base64')]
  const make = (id: string) => rawWrite(host.session, 'host', 'make', [id], [script, ['name', 'wiki']], 60_000)
  const answers = await Promise.all([make('110'), make('111')])
  assert.equal(
    answers.flatMap(({ records }) => records),
    [['making'], ['making']],
  )
  assert.is(host.read('/var/lib/quorate/host.sh'), 'of an earlier version\n')
})

const several = ['a', 'b', 'c'].map((name) => put(`/etc/web/${name}.conf`, 'old\n', 'new\n'))
const held = (host: LocalHost) => several.map(({ path }) => host.read(path))
const temporaryFiles = (host: LocalHost) => readdirSync(join(host.root, 'etc/web')).filter((name) => name.endsWith('~'))

test("a last-moment manual edit is kept, and none of the step's other files is installed", async ({ host }) => {
  for (const { path } of several) host.write(path, 'old\n')
  host.replace('sync', `case "$*" in *~) echo mine >'${host.root}/etc/web/b.conf' ;; esac`)
  const error = await expectFailure(activated(host, several))
  assert.match(error.message, '/etc/web/b.conf changed since it was staged')
  assert.equal(held(host), ['old\n', 'mine\n', 'old\n'])
  assert.equal((await callFencedVerb(host, 'revert', 'g1')).records.at(-1), ['reverted', 'deployer'])
  assert.equal(held(host), ['old\n', 'mine\n', 'old\n'])
  assert.equal(temporaryFiles(host), [])
})

test('a second activation of a step is refused, and the step can still be rolled back completely', async ({ host }) => {
  await activated(host, [web])
  assert.match((await expectFailure(callFencedVerb(host, 'activate', 'g1'))).message, 'changed since it was staged')
  await callFencedVerb(host, 'revert', 'g1')
  assert.is(host.read('/etc/web/web.conf'), 'old\n')
  assert.equal(temporaryFiles(host), [])
})

test('if checksums cannot be computed, nothing is staged or installed', async ({ host }) => {
  host.replace('sha256sum', 'exit 1')
  assert.match((await expectFailure(activated(host, [web]))).message, 'cannot read the staged files back')
  await callFencedVerb(host, 'discard', 'g1')
  host.replace(
    'sha256sum',
    '[ "$2" != --quiet ] || [ ! -e "$QUORATE_ROOT/etc/web/.quorate-g1-0~" ] || exit 1\nexec /usr/bin/sha256sum "$@"',
  )
  assert.match((await expectFailure(activated(host, [web]))).message, 'for concurrent edits')
  assert.is(host.read('/etc/web/web.conf'), 'old\n')
})

test('after a kill during activation, the rollback keeps a manual edit of a file that was not yet replaced', async ({
  host,
}) => {
  for (const { path } of several) host.write(path, 'old\n')
  injectBeforeSwap(host, 'kill "KILL", 0 if $place =~ /b.conf$/')
  await activated(host, several).catch(() => {})
  assert.equal(held(host), ['new\n', 'old\n', 'old\n'])
  host.write('/etc/web/c.conf', 'mine\n')
  injectBeforeSwap(host, '')
  await callFencedVerb(host, 'revert', 'g1')
  assert.equal(held(host), ['old\n', 'old\n', 'mine\n'])
  assert.equal(temporaryFiles(host), [])
})

test('a rollback whose command fails is retried, without repeating the actions that succeeded', async ({ host }) => {
  host.replace('ifreload', 'exit 0')
  await activated(host, [web], [restart, { run: ['ifreload', '-a'] }])
  host.replace('ifreload', 'echo "Another instance of this program is already running." >&2; exit 89')
  host.replace('systemd-run', `echo "$*" >>"$QUORATE_ROOT/timers"`)
  const before = count(host, 'restart web.service')
  const ends = await rollBackStepOnAllHosts(tools(host), job, 0)
  assert.is(ends['host']?.state, 'unknown')
  assert.match(ends['host']?.detail ?? '', 'Another instance')
  assert.is(await state(host), 'reverting')
  assert.match(readFileSync(join(host.root, 'timers'), 'utf8'), /--on-active=10/)
  host.replace('ifreload', 'exit 0')
  await rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
  assert.is(await state(host), 'reverted')
  assert.is(count(host, 'restart web.service'), before + 1)
})

/** Runs the host's own retries in sequence, and returns the delay in seconds before each next one. */
async function runRetries(host: LocalHost, times: number): Promise<readonly number[]> {
  for (let time = 0; time < times; time += 1) {
    await rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
    host.write('/var/lib/quorate/generations/g1/again', '0 past\n')
  }
  return [...(host.read('/timers') ?? '').matchAll(/--on-active=(\d+)/g)].map(([, seconds]) => Number(seconds))
}

test('a rollback that cannot reload the network keeps retrying, and blocks a deployer that connects', async ({
  host,
}) => {
  host.replace('ifreload', 'exit 0')
  await activated(host, [web], [{ run: ['ifreload', '-a'] }, restart])
  host.replace('ifreload', 'echo "no such folder" >&2; exit 1')
  host.replace('systemd-run', `echo "$*" >>"$QUORATE_ROOT/timers"`)
  const before = count(host, 'restart web.service')
  const pauses = await runRetries(host, 33)
  assert.equal([...new Set(pauses.slice(0, 29))], [10], 'every ten seconds for five minutes')
  assert.equal([...new Set(pauses.slice(29))], [300], 'then every five minutes')
  assert.is(host.read('/etc/web/web.conf'), 'old\n')
  assert.is(count(host, 'restart web.service'), before + 1)
  const generation = async () => (await inspectHost('host', host.session)).generations[0]
  assert.equal((await generation())?.rollbackFailure, { what: 'ifreload -a (no such folder)', willRetry: true })

  const facts = await inspectHost('host', host.session)
  const error = await recoverFromKilledDeployment(tools(host), [facts]).catch((caught: unknown) => caught)
  assert.instance(error, FailureError)
  const { code, what, now, next } = (error as FailureError).failure
  assert.is(code, 'rollback-stuck')
  assert.match(what, /^host .*: ifreload -a \(no such folder\)$/)
  assert.match(now, /all its files are restored.*; host retries every 5 min/)
  assert.match(next, 'run that command')
  assert.not.match(next, /reboot/i)
  host.write('/var/lib/quorate/generations/g1/again', '0 past\n')
  assert.is((await runRetries(host, 1)).length, pauses.length + 2, 'the deployer and the timer each start a timer')
  assert.is((await generation())?.rollbackFailure?.willRetry, true)

  host.replace('ifreload', 'exit 0')
  assert.is(await recoverFromKilledDeployment(tools(host), [facts]), true)
  assert.is(await state(host), 'reverted')
  assert.is(count(host, 'restart web.service'), before + 1, 'a unit whose restart succeeded is not restarted again')
})

test('restoring the files of a rollback is retried indefinitely', async ({ host }) => {
  await activated(host, [web])
  host.replace('install', 'exit 1')
  host.replace('systemd-run', `echo "$*" >>"$QUORATE_ROOT/timers"`)
  const pauses = await runRetries(host, 33)
  assert.equal([pauses.length, new Set(pauses).size], [33, 1])
})

test('if systemctl returns after the retry timer has fired, the retry still schedules the next one, and only one', async ({
  host,
}) => {
  const at = (seconds: number) => host.write('/proc/uptime', `${seconds}.00 0.00\n`)
  at(100)
  await activated(host, [web])
  host.replace('install', 'exit 1')
  host.replace('systemd-run', `echo "$*" >>"$QUORATE_ROOT/timers"`)
  // The timer has already fired by the time systemctl returns.
  host.replace('systemctl', 'case $2 in *-again-*) echo "110.00 0.00" >"$QUORATE_ROOT/proc/uptime" ;; esac')
  const timers = () => (host.read('/timers') ?? '').split('\n').length - 1
  await rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
  assert.is(timers(), 1)
  await rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
  assert.is(timers(), 2)
  at(115)
  await rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
  assert.is(timers(), 2, 'a retry is already scheduled')
})

test('if no retry timer can be started, the reply says so, and the rollback unit fails so that systemd restarts it', async ({
  host,
}) => {
  await activated(host, [web])
  host.replace('install', 'exit 1')
  host.replace('systemd-run', 'exit 1')
  const { records } = await rawQuery(host.session, 'host', 'revert', ['g1'], [['fence', '1', 'token']], 60_000)
  assert.is(records.find(([kind]) => kind === 'stuck')?.[3], '0')
  const timer = (generation: string) =>
    spawnSync('/bin/sh', ['-s'], {
      input: `${fullHostShellScript}\n${formatHostScriptCall('timer', [generation], [])}`,
      env: { PATH: `${join(host.root, '../bin')}:/usr/bin:/bin`, QUORATE_ROOT: host.root },
    }).status
  assert.is.not(timer('g1'), 0)
  host.replace('install', 'exec /usr/bin/install "$@"')
  assert.is(timer('g1'), 0)
  assert.is(host.read('/etc/web/web.conf'), 'old\n')
  assert.equal([timer('g1'), timer('g0')], [0, 0], 'it exits with 0 if nothing is left to do')
})

test('a file that an unconfirmed step has installed counts as pending, not as a manual edit', async ({ host }) => {
  await activated(host, [web])
  await callFencedVerb(host, 'confirm', 'g1')
  const next = put('/etc/web/web.conf', 'new\n', 'newer\n')
  const wanted = { host: 'host', generation: 'g2', files: [next], actions: [], copyRestoreActions: [] }
  await uploadAndStageHostFiles(host.session, { ...wanted, record: { manifest: minimalManifest, deployed: '{}\n' } })
  for (const verb of ['arm', 'activate']) await callFencedVerb(host, verb, 'g2', ...(verb === 'arm' ? ['600'] : []))
  const intact = async () => (await inspectHost('host', host.session)).managed.map((each) => each.intact)
  assert.equal(await intact(), ['pending'])
  host.write('/etc/web/web.conf', 'by hand\n')
  assert.equal(await intact(), ['edited'])
})

test('a folder that a command needs is created before the command runs, and still exists during the rollback', async ({
  host,
}) => {
  host.replace('ifreload', 'ls -d "$QUORATE_ROOT/etc/forgotten/by.d" >>"$QUORATE_ROOT/seen"')
  const actions = [{ run: ['ifreload', '-a'] }]
  const wanted = {
    host: 'host',
    generation: 'g1',
    files: [web],
    actions,
    copyRestoreActions: [],
    folders: ['/etc/forgotten/by.d'],
  }
  await uploadAndStageHostFiles(host.session, { ...wanted, record: { manifest: minimalManifest, deployed: '{}\n' } })
  await callFencedVerb(host, 'arm', 'g1', '600')
  await callFencedVerb(host, 'activate', 'g1')
  await callFencedVerb(host, 'revert', 'g1')
  assert.is(await state(host), 'reverted')
  assert.is((host.read('/seen') ?? '').split('\n').length - 1, 2)
})

test("a rollback that succeeds on the host's own retry is reported as rolled back", async ({ host }) => {
  host.replace('ifreload', 'exit 0')
  await activated(host, [web], [{ run: ['ifreload', '-a'] }])
  host.replace('ifreload', '[ -e "$QUORATE_ROOT/once" ] || { : >"$QUORATE_ROOT/once"; exit 89; }')
  const { clock, ...rest } = tools(host)
  const timer = async (ms: number) => {
    await rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
    await clock.sleep(ms)
  }
  const ends = await rollBackStepOnAllHosts({ ...rest, clock: { ...clock, sleep: timer } }, job, 0)
  assert.is(ends['host']?.state, 'reverted')
})

test('the deployer waits for a rollback that the timer has started, and no unit is restarted twice', async ({
  host,
}) => {
  host.replace('ifreload', 'exit 0')
  await activated(host, [web], [restart, { run: ['ifreload', '-a'] }])
  host.replace(
    'ifreload',
    ': >"$QUORATE_ROOT/slow"\nuntil [ -e "$QUORATE_ROOT/gate" ]; do sleep 0.05; done\necho >>"$QUORATE_ROOT/reloads"',
  )
  const before = count(host, 'restart web.service')
  const timer = rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
  while (!existsSync(join(host.root, 'slow'))) await sleep(20)
  const ends = rollBackStepOnAllHosts(tools(host), job, 0)
  await sleep(300)
  host.write('/gate', 'go on\n')
  const [{ refused }, { host: end }] = await Promise.all([timer, ends])
  assert.is(refused, null)
  assert.equal(end, { state: 'reverted', detail: 'rolled back by its rollback timer' })
  assert.equal([count(host, 'restart web.service'), host.read('/reloads')], [before + 1, '\n'])
})

test("if waiting for the timer's rollback times out, the deployer checks the host again", async ({ host }) => {
  await activated(host, [web])
  // Makes flock time out immediately instead of after 60 s.
  host.replace('flock', '[ "$1 $3" != "-w 7" ] || set -- -w 0 7\nexec /usr/bin/flock "$@"')
  const holder = await holdLock(host, 'generations/g1/lock')
  const { clock, ...rest } = tools(host)
  renameSync(
    join(host.root, 'var/lib/quorate/generations/g1/armed'),
    join(host.root, 'var/lib/quorate/generations/g1/reverting'),
  )
  const goesOn = async (ms: number) => {
    await releaseLock(holder)
    await rawQuery(host.session, 'host', 'timer', ['g1'], [], 60_000)
    await clock.sleep(ms)
  }
  const ends = await rollBackStepOnAllHosts({ ...rest, clock: { ...clock, sleep: goesOn } }, job, 0)
  assert.equal(ends['host'], { state: 'reverted', detail: 'rolled back by its rollback timer after retrying' })
})

test('the original content of an adopted file is kept permanently, however many deployments follow', async ({
  host,
}) => {
  await activated(host, [web])
  await callFencedVerb(host, 'confirm', 'g1')
  assert.is(host.read('/var/lib/quorate/adopted/g1-0'), 'old\n')
  assert.is(host.read('/var/lib/quorate/adopted/list'), 'g1-0\t/etc/web/web.conf\n')
  const next = {
    host: 'host',
    actions: [],
    copyRestoreActions: [],
    record: { manifest: minimalManifest, deployed: '{}\n' },
  }
  for (const [generation, before, after] of [
    ['g2', 'new\n', 'newer\n'],
    ['g3', 'newer\n', 'newest\n'],
  ] as const) {
    await uploadAndStageHostFiles(host.session, {
      ...next,
      generation,
      files: [put('/etc/web/web.conf', before, after)],
    })
    await callFencedVerb(host, 'arm', generation, '600')
    await callFencedVerb(host, 'activate', generation)
    await callFencedVerb(host, 'confirm', generation)
    await rawWrite(host.session, 'host', 'prune', [], [['keep', generation]], 60_000)
  }
  assert.is(host.read('/var/lib/quorate/generations/g1/old/0'), null)
  assert.is(host.read('/var/lib/quorate/adopted/g1-0'), 'old\n')
  assert.is(
    host.read('/var/lib/quorate/adopted/list'),
    'g1-0\t/etc/web/web.conf\n',
    'content that quorate wrote is not kept',
  )
})

for (const [title, before, line] of [
  ['no final newline', 'totem {\n  config_version: 7\n}', '  config_version: 7'],
  ['a tab', 'totem {\n\tconfig_version:\t7\n}\n', '\tconfig_version:\t7'],
  ['no space at all', 'totem {\nconfig_version:7\n}\n', 'config_version:7'],
] as const) {
  test(`a rollback raises the serial number and changes nothing else, in a file with ${title}`, async ({ host }) => {
    host.write('/etc/web/web.conf', before)
    const prefix = '  config_version: '
    const facts = await inspectHost('host', host.session, {
      ...emptyHostInspectionQuery,
      serials: [{ path: '/etc/web/web.conf', prefix }],
    })
    assert.is(facts.serials['/etc/web/web.conf'], 7)
    const file = put('/etc/web/web.conf', before, 'totem {\n  config_version: 8\n}\n') as StagedFile & { op: 'put' }
    await activated(host, [{ ...file, serial: { prefix, onRevert: 9 } }])
    await callFencedVerb(host, 'revert', 'g1')
    assert.is(host.read('/etc/web/web.conf'), before.replace(line, line.replace('7', '9')), journal(host))
  })
}

test("a key that only begins like the serial number's key is not mistaken for it", async ({ host }) => {
  host.write('/etc/web/web.conf', '# config_version: 3\nconfig_versions: 4\nserialno 5\nserial 6\n')
  const at = async (prefix: string) =>
    (
      await inspectHost('host', host.session, {
        ...emptyHostInspectionQuery,
        serials: [{ path: '/etc/web/web.conf', prefix }],
      })
    ).serials
  assert.equal(await at('  config_version: '), { '/etc/web/web.conf': 0 })
  assert.equal(await at('serial '), { '/etc/web/web.conf': 6 })
})

test('a manifest that is not valid JSON is reported as corrupt', async ({ host }) => {
  for (const text of ['', '{', '7']) {
    host.write('/var/lib/quorate/manifest.json', text)
    const error = await expectFailure(inspectHost('host', host.session))
    assert.match(error.message, 'manifest.json is corrupt')
  }
})

test('state without a format file is accepted as format 1, and the next run writes that file', async ({ host }) => {
  await activated(host, [web])
  rmSync(join(host.root, 'var/lib/quorate/format'))
  assert.is((await rawQuery(host.session, 'host', 'fence', [], [['raise', '1', 'token']], 10_000)).refused, null)
  assert.is(host.read('/var/lib/quorate/format'), '1\n')
})

test('state in a newer format, or with a damaged format file, is refused with the reason', async ({ host }) => {
  await activated(host, [web])
  for (const [form, code, said] of [
    ['2\n', 'later', 'state format 2'],
    ['\n', 'state', 'format is damaged'],
    ['garbage', 'state', 'format is damaged'],
  ] as const) {
    host.write('/var/lib/quorate/format', form)
    const { refused } = await rawQuery(host.session, 'host', 'inspect', [], [], 10_000)
    assert.is(refused?.code, code)
    assert.match(refused?.text ?? '', said)
  }
})

test.run()
