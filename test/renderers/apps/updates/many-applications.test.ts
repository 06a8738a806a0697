/** What the other applications of a host cost. On the test double of Docker. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { combineHealthQueries } from '../../../../scripts/lib/hosts/application-health.ts'
import type { CommandResult } from '../../../../scripts/lib/hosts/probe-failure.ts'
import { runProjectByHand, setImageTraits } from '../../../deployment/simulated-docker.ts'
import { database } from './shop.ts'
import { withStepHost, type StepHost } from './step-host.ts'
import { listRecorded } from './stored-data.ts'

function addApplication(host: StepHost, name: string, wantedImage = `${name}:1`): void {
  runProjectByHand(host.folder, `/opt/${name}`, { 'compose.yaml': database(`${name}:1`, ['data:/data']).compose })
  host.write(`etc/quorate/apps/${name}.conf`, `project ${name}\npath /opt/${name}\nservice db ${wantedImage}\n`)
}

/** Returns a function that counts the program's starts from now on. */
async function countStarts(host: StepHost, program: string): Promise<() => number> {
  const path = await host.sh(`command -v ${program}`)
  host.replace(program, `echo >>"$QUORATE_ROOT/starts"\nexec ${path} "$@"`)
  return () => host.read('starts')?.length ?? 0
}

function runEach(host: StepHost) {
  const run = async (command: readonly string[]): Promise<CommandResult> => {
    const { exit, output } = await host.run(command.join(' '))
    return { exit: exit ?? -1, stdout: output, stderr: '' }
  }
  return (commands: readonly (readonly string[])[]) => Promise.all(commands.map(run))
}

const askHealth = (name: string) => ['quorate-app', 'health', name]

test('healthy applications share two calls of Docker, and all get the answer that they would get alone', () =>
  withStepHost(async (host) => {
    setImageTraits(host.folder, 'sick:1', 'unhealthy')
    for (const name of ['shop', 'shop-2', 'sick', 'stopped', 'gone']) addApplication(host, name)
    addApplication(host, 'replaced', 'replaced:2')
    await host.sh('docker stop stopped-db-1; docker stop gone-db-1; docker rm gone-db-1')
    const starts = await countStarts(host, 'docker')

    await combineHealthQueries(['shop', 'shop-2'].map(askHealth), runEach(host))
    assert.is(starts(), 2)

    const names = ['sick', 'shop', 'stopped', 'gone', 'shop-2', 'replaced', 'unknown']
    const commands = names.map(askHealth).toSpliced(2, 0, ['echo', 'other'])
    const alone = await runEach(host)(commands)
    assert.equal(
      alone.map(({ exit }) => exit),
      [1, 0, 0, 1, 3, 0, 3, 1],
    )
    assert.equal(await combineHealthQueries(commands, runEach(host)), alone)
  }))

test('if the common query fails, as in a program without it, each application is asked alone', async () => {
  const own = { exit: 3, stdout: 'db has no container\n', stderr: '' }
  const results = await combineHealthQueries(['shop', 'wiki'].map(askHealth), async (commands) =>
    commands.map(([, verb]) => (verb === 'health' ? own : { exit: 1, stdout: 'shop\n', stderr: '' })),
  )
  assert.equal(results, [own, own])
})

for (const [title, hang, expected] of [
  ['in one call', '', 1],
  ['one by one if a share hangs', 'case $* in */mnt/share*) exit 137 ;; esac', 5],
] as const)
  test(`an update resolves the mounts of other projects ${title}, and finds a link to its data`, () =>
    withStepHost(async (host) => {
      const mounts = ['./own:/own', './common:/common']
      await host.deploy(database('db:1', mounts))
      await host.sh('mkdir -p srv; ln -s ../opt/shop/common srv/link')
      const neighbor = database('other:1', ['/mnt/share:/share', 'a:/a', '/srv/link:/link', 'b:/b'])
      runProjectByHand(host.folder, '/srv/neighbor', { 'compose.yaml': neighbor.compose })

      await host.arm(database('db:2', mounts))
      const timeout = await host.sh('command -v timeout')
      host.replace(
        'timeout',
        `[ "$4" != realpath ] || { echo >>"$QUORATE_ROOT/starts"; ${hang || ':'}; }\nexec ${timeout} "$@"`,
      )
      assert.is(await host.activate(), null)

      assert.is(host.read('starts')?.length, expected)
      assert.equal(listRecorded(host, 'unsaved', 2), ['shared path:/opt/shop/common'])
    }))

test.run()
