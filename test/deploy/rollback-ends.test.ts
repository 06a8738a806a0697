/** Mistakes in the actions of custom items, and the commits that follow them, on simulated hosts. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { hasStuckRollback, queryLabDriftStatus } from '../../scripts/lib/procedures/status/drift.ts'
import { formatDriftReport, formatLabStatus } from '../../scripts/lib/review/text/lab-state-text.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { hostFilePath, startDeployedBench, type TestBench } from '../deployment/bench.ts'
import { failingItem, customItemFiles, type CustomItem, type CustomItems } from '../deployment/labs/custom-items.ts'
import { renderDebianLab } from '../definition/base-labs.ts'

function render(items: CustomItems, nodes = 1): LabRendering {
  return renderDebianLab(nodes, customItemFiles(items))
}

const shell = (script: string) => ({ run: ['sh', '-c', `cd "$QUORATE_ROOT" && ${script}`] })
const item = (path: string, text: string, more: object = {}): CustomItem => ({
  hosts: ['nodes'],
  layer: 'monitoring',
  files: { [path]: `${text}\n` },
  ...more,
})
const loadPage = shell('test ! -e broken && cat etc/page >loaded')
const page = (text: string, more: object = {}) => item('/etc/page', text, { onChange: [loadPage], ...more })
const script = (text: string, more: object = {}) =>
  item('/etc/setup', text, { onChange: [shell('sh etc/setup')], ...more })
const base = { page: page('one') }

const withBase = (use: (bench: TestBench) => Promise<void>, nodes = 1) =>
  useAndClose(startDeployedBench(render(base, nodes), 20, renderers), use)
const at = (bench: TestBench, path: string) => hostFilePath(bench, 'n1', path)
const read = (bench: TestBench, path: string) =>
  existsSync(at(bench, path)) ? readFileSync(at(bench, path), 'utf8') : null

async function expectExit(bench: TestBench, lab: LabRendering, exit: number, now: RegExp) {
  const outcome = await bench.deploy(lab)
  assert.is(outcome.exit, exit, JSON.stringify(outcome.failure))
  assert.match(outcome.failure?.now ?? '', now)
  return outcome
}

test("a new item's failed command closes a merged step on every host with exit 3, and the correction deploys", () =>
  withBase(async (bench) => {
    const { hosts, logs } = await expectExit(
      bench,
      render({ page: page('two'), setup: script('exit 1') }, 2),
      3,
      /n2: rolled back by quorate, but this new action failed .*etc\/setup/,
    )
    assert.equal([hosts['n1']?.outcome, hosts['n2']?.outcome, read(bench, 'loaded')], ['reverted', 'reverted', 'one\n'])
    assert.equal(
      logs?.map((command) => command.split(':')[0]),
      ['n1', 'n2'],
    )
    await expectSuccess(bench.deploy(render({ page: page('two'), setup: script('exit 0') }, 2)))
  }, 2))

test("a new item's rollback runs its onRemove, unless the item or its file was there before", () =>
  withBase(async (bench) => {
    const keys = { onRemove: [shell('rm running')] }
    const failing = render({ ...base, app: script('touch running; exit 1', keys) })
    await expectExit(bench, failing, 3, /rolled back/)
    assert.is(read(bench, 'running'), null)

    writeFileSync(at(bench, 'etc/setup'), 'true\n')
    assert.equal([(await bench.deploy(failing, { adopt: true })).exit, read(bench, 'running')], [3, ''])

    await expectSuccess(bench.deploy(render({ ...base, app: script('true', keys) })))
    await expectExit(bench, failing, 3, /rolled back/)
    assert.is(read(bench, 'running'), '')
  }))

test('after a changed command fails, the deployed one loads the old file', () =>
  withBase(async (bench) => {
    const changed = page('two', { onChange: [shell('echo half >loaded && lod')] })
    await expectExit(bench, render({ page: changed }), 3, /this new action failed/)
    assert.is(read(bench, 'loaded'), 'one\n')
  }))

test('a command that used to work closes the step with exit 4, and the revert deploys', () =>
  withBase(async (bench) => {
    writeFileSync(at(bench, 'broken'), '')
    const { failure } = await expectExit(
      bench,
      render({ page: page('two') }),
      4,
      /rolled back by quorate, but this failed/,
    )
    assert.match(failure?.next ?? '', /^check what failed in the rollback on n1/)
    assert.not.ok(hasStuckRollback(await queryLabDriftStatus(render(base), [], bench.connect)))
    await expectSuccess(bench.deploy(render(base)))
  }))

test("a confirmed step is rolled back although its new item's command fails without the file", () =>
  withBase(async (bench) => {
    const setup = script(':', { onChange: [shell('echo ran >>runs && sh etc/setup')] })
    await expectExit(
      bench,
      render({ ...base, setup, last: failingItem }),
      3,
      /n1: this new action failed.*step 1 was rolled back/,
    )
    assert.equal([read(bench, 'etc/setup'), read(bench, 'runs')], [null, 'ran\nran\n'])
  }))

test('a confirmed step is rolled back with exit 4 if a command that used to work fails with the old file', () =>
  withBase(async (bench) => {
    const breaking = page('two', { onChange: [shell(': >broken')] })
    await expectExit(bench, render({ page: breaking, last: failingItem }), 4, /n1: this failed.*step 1 was rolled back/)
    assert.is(read(bench, 'etc/page'), 'one\n')
    await expectSuccess(bench.deploy(render(base)))
  }))

test('the rollback of a confirmed new item restarts the unit that ran before, and stops the one that did not', () =>
  withBase(async (bench) => {
    const units = ['old.service', 'new.service']
    for (const unit of units) writeFileSync(at(bench, join('etc/systemd/system', unit)), '[Service]\n')
    writeFileSync(at(bench, 'run/sim/units/old.service'), 'ActiveState=active\n')
    const site = item('/etc/site', 'site', { onChange: units.map((unit) => ({ unit, do: 'restart' })) })
    await expectExit(bench, render({ ...base, site, last: failingItem }), 3, /step 1 was rolled back/)
    const starts = (unit: string) => (read(bench, 'run/sim/journal') ?? '').split(`Started ${unit}`).length - 1
    assert.equal(units.map(starts), [2, 1])
    assert.match(read(bench, 'run/sim/units/new.service') ?? '', 'ActiveState=inactive')
  }))

test('a confirmed step that repaired a failed unit is rolled back, although the unit fails again', () =>
  withBase(async (bench) => {
    const unit = (program: string) =>
      item(
        '/etc/systemd/system/job.service',
        `[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh ${program}`,
        {
          onChange: [{ unit: 'job.service', do: 'restart' }],
        },
      )
    for (const name of ['first', 'second']) writeFileSync(at(bench, `etc/${name}`), ':\n')
    await expectSuccess(bench.deploy(render({ ...base, job: unit('/etc/first') })))
    writeFileSync(at(bench, 'etc/first'), 'exit 1\n')
    writeFileSync(at(bench, 'run/sim/units/job.service'), 'ActiveState=failed\n')
    await expectExit(
      bench,
      render({ ...base, job: unit('/etc/second'), last: failingItem }),
      3,
      /step 1 was rolled back/,
    )
    assert.match(read(bench, 'etc/systemd/system/job.service') ?? '', '/etc/first')
  }))

test('a revert removes an item whose onRemove fails, with warnings', () =>
  withBase(async (bench) => {
    const onRemove = [shell('sh etc/setup'), { unit: 'ngnix.service', do: 'restart' }]
    await expectSuccess(bench.deploy(render({ ...base, setup: script(':', { onRemove }) })))
    const { warnings = [] } = await expectSuccess(bench.deploy(render(base)))
    assert.match(warnings.join('\n'), /^n1 ran an action .*etc\/setup.*\nn1 ran an action .*ngnix/)
    assert.is(read(bench, 'etc/setup'), null)
  }))

test('a revert removes a file together with the command that needs it', () =>
  withBase(async (bench) => {
    const files = { '/etc/page': 'one\n', '/etc/setup': ':\n' }
    await expectSuccess(
      bench.deploy(render({ page: page('one', { files, onChange: [loadPage, shell('sh etc/setup')] }) })),
    )
    assert.is((await expectSuccess(bench.deploy(render(base)))).warnings?.length, 1)
    assert.is(read(bench, 'etc/setup'), null)
  }))

test('a rollback that cannot reload the network stays open, and status and drift say why', () =>
  withBase(async (bench) => {
    const ifreload = at(bench, 'ifreload')
    writeFileSync(ifreload, '#!/bin/sh\ngrep -q two "$QUORATE_ROOT/etc/page" || { echo busy >&2; exit 89; }\n', {
      mode: 0o755,
    })
    const onChange = [{ run: [ifreload, '-a'] }, { run: ['false'] }]
    const { failure } = await expectExit(
      bench,
      render({ page: page('two', { onChange }) }),
      4,
      /cannot be rolled back yet.*retries every/,
    )
    assert.not.match(JSON.stringify(failure), /reboot/i)
    const status = await queryLabDriftStatus(render(base), [], bench.connect)
    assert.ok(hasStuckRollback(status))
    for (const text of [formatDriftReport(status), formatLabStatus(status, 0)])
      assert.match(text, /ifreload -a \(busy\)[^]*a rollback is stuck on n1/)
    assert.is((await bench.deploy(render(base))).failure?.code, 'rollback-stuck')
    rmSync(ifreload)
    await expectSuccess(bench.deploy(render(base)))
  }))

test.run()
