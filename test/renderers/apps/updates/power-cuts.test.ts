/** The power fails at each point of an update, of its rollback and of a restore by hand. Files that were not synced survive. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { addMountPoint } from '../../../deployment/simulated-disks.ts'
import { setImageTraits } from '../../../deployment/simulated-docker.ts'
import { sampleCases } from '../../../tools/cases.ts'
import { countChanges, cutPowerAt } from './power-cut.ts'
import { database } from './shop.ts'
import { withStepHost, type StepHost } from './step-host.ts'
import { listCopyIds, listCopyStates, listStates } from './stored-data.ts'

const shop = (image: string) => database(image, ['rows:/rows', './disk:/disk', './state.db:/state.db'])
const files = ['/rows/a', '/rows/b', '/anonymous/a', '/disk/a', '/state.db']
const paths = files.map((file) => `{${file}}`).join(' ')
const allFrom = (version: number) => files.map(() => version).join(' ')

/** Each start logs the image's version, and what the files have. Version 2 then migrates them, and adds one. */
async function deployVersion1(host: StepHost): Promise<void> {
  const logStart = (version: number) =>
    `runs echo ${version}: $(cat ${paths} {/rows/added}) >>"$QUORATE_ROOT/starts"` as const
  const write = (version: number) => `runs for file in ${paths}; do echo ${version} >"$file"; done` as const
  addMountPoint(host.folder, '/opt/shop/disk')
  host.write('opt/shop/state.db', '')
  setImageTraits(host.folder, 'db:1', 'volume /anonymous', write(1))
  await host.deploy(shop('db:1'))

  setImageTraits(host.folder, 'db:1', 'volume /anonymous', logStart(1))
  setImageTraits(host.folder, 'db:2', 'volume /anonymous', logStart(2), write(2), 'runs echo 2 >{/rows/added}')
}

const listStarts = (host: StepHost) => (host.read('starts') ?? '').split('\n').filter(Boolean)
const countFiles = async (host: StepHost, part: string, version: number) =>
  Number(
    await host.sh(`grep -rlx ${version} var/lib/quorate-copies opt/shop/disk 2>/dev/null | grep -c /${part}/ || :`),
  )

/** Docker itself may start version 2 once more at boot. No version ever sees a mixture. */
async function assertRolledBack(host: StepHost, where: string): Promise<void> {
  const starts = listStarts(host)
  const allowed = [`1: ${allFrom(1)}`, `2: ${allFrom(1)}`, `2: ${allFrom(2)} 2`]
  assert.equal(
    starts.filter((start) => !allowed.includes(start)),
    [],
    where,
  )
  assert.is(starts.at(-1), allowed[0], where)
  assert.equal(listStates(host), ['db:1 running'], where)
  assert.is(await host.sh('ls var/lib/quorate/generations/g2 | grep -E "^(armed|revert)"'), 'reverted', where)

  const hasMigrated = starts.some((start) => start.startsWith('2'))
  assert.is(await countFiles(host, 'failed', 2), hasMigrated ? files.length + 1 : 0, where)
  assert.equal(
    listCopyStates(host).filter((state) => state !== 'undone'),
    [],
    where,
  )
  assert.is(await countFiles(host, 'copy', 1), 0, where)
}

/** Repeats `act` from the same state, each time with a later power cut, and boots. */
async function cutEverywhere(host: StepHost, act: () => Promise<unknown>, check: (where: string) => Promise<void>) {
  const reset = host.saveState()
  const positions = Array.from({ length: await countChanges(host, act) }, (_, index) => index + 1)
  assert.ok(positions.length > 30, `only ${positions.length} changes`)
  for (const position of sampleCases(positions, 12, 11)) {
    reset()
    const change = await cutPowerAt(host, position, act)
    assert.is.not(change, null)
    await host.boot()
    await check(`after a power cut before change ${position}: ${change}`)
  }
}

test('after a power cut during the copy or the update, the old image starts on the old data', () =>
  withStepHost(async (host) => {
    await deployVersion1(host)
    await host.arm(shop('db:2'))
    await cutEverywhere(
      host,
      () => host.activate(),
      (where) => assertRolledBack(host, where),
    )
  }))

test('after a power cut during the rollback, the boot finishes it, and the failed attempt is complete', () =>
  withStepHost(async (host) => {
    await deployVersion1(host)
    await host.arm(shop('db:2'))
    await host.activate()
    await cutEverywhere(
      host,
      () => host.revert(),
      (where) => assertRolledBack(host, where),
    )
  }))

test('after a power cut during a restore by hand, the data is all new or all old, and both are still there', () =>
  withStepHost(async (host) => {
    await deployVersion1(host)
    await host.deploy(shop('db:2'))
    const restore = () => host.run(`quorate-app restore shop ${listCopyIds(host)[0]}`)
    await cutEverywhere(host, restore, async (where) => {
      const isRestored = host.read('opt/shop/state.db') === '1\n'
      host.write(
        'starts',
        listStarts(host)
          .slice(1)
          .map((start) => `${start}\n`)
          .join(''),
      )
      await host.deploy(isRestored ? shop('db:1') : { ...shop('db:2'), files: { note: 'text\n' } })

      const expected = isRestored ? `1: ${allFrom(1)}` : `2: ${allFrom(2)} 2`
      assert.is(listStarts(host).at(-1), expected, where)
      assert.equal(
        listStarts(host).filter((start) => start !== expected && start !== `2: ${allFrom(2)} 2`),
        [],
        where,
      )
      assert.ok((await countFiles(host, 'copy', 1)) >= files.length, where)
      assert.is(await countFiles(host, 'failed', 2), isRestored ? files.length + 1 : 0, where)
    })
  }))

test('a rollback that cannot move the data stays open with the containers stopped, and its timer finishes it', () =>
  withStepHost(async (host) => {
    await deployVersion1(host)
    await host.arm(shop('db:2'))
    await host.activate()
    host.replace(
      'mv',
      `case $* in *-t*/opt/shop/disk\\ --*) echo 'mv: Input/output error' >&2; exit 1 ;; esac; exec /bin/mv "$@"`,
    )
    assert.ok((await host.revert()).includes('stuck'))
    await host.boot()
    assert.equal(listStates(host), ['db:1 created'])

    host.replace('mv', null)
    await host.fireTimers()
    await assertRolledBack(host, 'after the retry')
  }))

test.run()
