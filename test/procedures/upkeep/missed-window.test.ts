/** A maintenance window without an update is reported, by the run that came too late and by the weekly report. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runAnnounceCommand } from '../../../scripts/commands/announce.ts'
import { findJustEndedWindow } from '../../../scripts/lib/procedures/upkeep/maintenance-window.ts'
import { insertCronIntoUpkeepWorkflow, upkeepWorkflowPath } from '../../../scripts/lib/repository/upkeep-schedule.ts'
import { rollingUpdateSummaryMarkdown } from '../../../scripts/lib/review/github/announce-upkeep.ts'
import { formatHostUpdateRunOutcome } from '../../../scripts/lib/review/text/upkeep-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { startFakeGithub, type FakeGithub } from '../../review/fake-github.ts'
import { useAndClose } from '../../tools/closing.ts'
import { createTempFolder } from '../../tools/folders.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { createFakeUpkeepHosts, upkeepDemoLab } from '../maintenance/cluster-double.ts'

const dayMs = 86_400_000

/** Announces a run that `schedule` started outside the window, at the time `at`. */
async function announceRun({ url }: FakeGithub, schedule: string, at: string): Promise<void> {
  const [folder, window] = [createTempFolder(), 'Sat 23:00-01:00']
  const write = (name: string, text: string) => {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
    return join(folder, name)
  }
  const shipped = readFileSync(join(repositoryRoot, upkeepWorkflowPath), 'utf8')
  write(upkeepWorkflowPath, insertCronIntoUpkeepWorkflow(shipped, window))
  const missedWindow = findJustEndedWindow(window, Date.parse(at))
  const upkeep = write(
    'run.json',
    JSON.stringify({ format: 1, lab: 'home', hosts: [], missedWindow, failure: null, exit: 0 }),
  )

  await runAnnounceCommand({ upkeep, repository: 'o/r', dryRun: false, json: false }, recordingTerminal().terminal, {
    GITHUB_API_URL: url,
    GITHUB_TOKEN: 'ghs_token',
    GITHUB_WORKSPACE: folder,
    GITHUB_EVENT_PATH: write('event.json', JSON.stringify({ schedule })),
  })
}

test('an issue is opened only if even the first run of the schedule is too late, and an open one gets a comment', () =>
  useAndClose(startFakeGithub('ghs_token'), async (github) => {
    const { issues, comments } = github.afterMerge
    await announceRun(github, '7 19 * * 6', '2026-03-07T19:20Z')
    await announceRun(github, '7 23 * * 6', '2026-03-08T02:00Z')
    await announceRun(github, '7 * * * *', '2026-03-08T02:00Z')
    assert.equal(issues, [])

    await announceRun(github, '7 19 * * 6', '2026-03-08T01:00Z')
    await announceRun(github, '7 19 * * 6', '2026-03-15T02:00Z')
    assert.match(issues[0]?.body ?? '', /window was missed[^]*2026-03-07 23:00-01:00 UTC/)
    assert.match(comments[0]?.body ?? '', '2026-03-14 23:00-01:00 UTC')
  }))

test('the report names the last window if updates are pending and no update ran in it', async () => {
  const { run, archive, clock } = createFakeUpkeepHosts({})
  const lab = { ...upkeepDemoLab.lab, upkeep: { window: 'Sun 02:30-04:00' } }
  const report = () => run({ lab, apply: false })
  assert.is((await report()).missedWindow, undefined, 'nothing is pending')

  await run({ lab, unattended: true })
  archive['tinc'] = '2'
  await clock.sleep(dayMs)
  assert.is((await report()).missedWindow, undefined, 'the update is newer than the window')

  await clock.sleep(7 * dayMs)
  const outcome = await report()
  assertContract('upkeep', outcome)
  for (const text of [formatHostUpdateRunOutcome(outcome), rollingUpdateSummaryMarkdown(outcome, null)])
    assert.match(text, /no update ran in the last maintenance window.*2026-01-11 02:30-04:00 UTC/i)
})

test.run()
