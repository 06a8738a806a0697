/** The upkeep workflow runs during the lab's maintenance window, and rarely outside it. */
import { readFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { isInMaintenanceWindow } from '../../scripts/lib/procedures/upkeep/maintenance-window.ts'
import {
  findUpkeepCronProblems,
  upkeepWorkflowPath,
  removeCronFromUpkeepWorkflow,
  insertCronIntoUpkeepWorkflow,
} from '../../scripts/lib/repository/upkeep-schedule.ts'

const textOf = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')
const shipped = textOf(upkeepWorkflowPath)
const cronsOf = (text: string) =>
  (parse(text) as { on: { schedule: { cron: string }[] } }).on.schedule.map(({ cron }) => cron)
const rules = (window: string, workflow: string) => findUpkeepCronProblems(window, workflow).map(({ rule }) => rule)

test('the schedule has the weekly report, hourly runs before a short window, and at most two runs in the window', () => {
  const windows = [undefined, 'Sun 03:00-05:00', 'Sat 23:55-02:00', 'Mon 06:30-07:30', 'Wed 01:00-07:00']
  assert.equal(
    windows.map((window) => cronsOf(insertCronIntoUpkeepWorkflow(shipped, window))),
    [
      [],
      ['7 23 * * 6', '7 0 * * 0', '7 1 * * 0', '7 2 * * 0', '7 3 * * 0', '7 4 * * 0'],
      ['2 20 * * 6', '2 21 * * 6', '2 22 * * 6', '2 23 * * 6', '2 0 * * 0', '2 1 * * 0'],
      ['37 1 * * 1', '37 2 * * 1', '37 3 * * 1', '37 4 * * 1', '37 5 * * 1', '38 6 * * 1'],
      ['7 1 * * 3', '7 2 * * 3'],
    ].map((own) => ['37 6 * * 1', ...own]),
  )
})

for (const window of ['Sun 00:00-01:00', 'Tue 22:40-00:10', 'Fri 02:00-06:00'])
  test(`a run starts within ${window} after any delay of up to five hours, and its schedule is not an edit`, () => {
    const workflow = insertCronIntoUpkeepWorkflow(shipped, window)
    assert.is(removeCronFromUpkeepWorkflow(workflow), shipped)

    const fields = cronsOf(workflow)
      .slice(1)
      .map((cron) => cron.split(' ').map(Number))
    const starts = fields.map(([minute, hour, , , weekday = 0]) => Date.UTC(2026, 2, 1 + weekday, hour, minute))
    for (let delay = 0; delay <= 300; delay += 1)
      assert.ok(
        starts.some((time) => isInMaintenanceWindow(window, time + delay * 60_000)),
        `${delay} min`,
      )
  })

test('check warns if the maintenance window is too short, or if no scheduled run falls into it', () => {
  const sunday = insertCronIntoUpkeepWorkflow(shipped, 'Sun 03:00-05:00')
  assert.equal(rules('Sun 03:00-05:00', sunday), [])
  assert.equal(rules('Sun 03:15-04:00', sunday), ['window-too-short'])
  assert.equal(rules('Sat 03:00-05:00', sunday), ['window-not-scheduled'])
  assert.equal(rules('Sat 03:00-05:00', "    - cron: '7 * * * *'\n"), [], 'the hourly schedule of older releases')
})

test('the deploy, upkeep and restore-test workflows share one queue that drops no run', () => {
  const queueOf = (name: string) =>
    (parse(textOf(`.github/workflows/${name}.yml`)) as { concurrency: object }).concurrency
  const queue = { group: 'deploy', 'cancel-in-progress': false, queue: 'max' }
  assert.equal(['deploy', 'upkeep', 'restore-test'].map(queueOf), [queue, queue, queue])
})

test.run()
