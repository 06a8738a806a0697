/** Written histories for the commands of services.ts. After every run, working.ts and reverts.ts must hold. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { changePool, changeService, revertCommit, type HistoryCommand } from './commands.ts'
import { listCommandNames, runWrittenHistory, type HistoryCounts } from './run-histories.ts'
import {
  changeNas,
  changeSite,
  crashApp,
  deployAndRevert,
  deployDuringOutage,
  deployWithExit,
  removePool,
  serviceArbitraries,
  setPoolMinimum,
  togglePrivileged,
} from './services.ts'

const rolledBack = [deployWithExit(3), revertCommit()]

const histories: Readonly<Record<string, readonly HistoryCommand[]>> = {
  'a backend does not lose its server, whichever side moves or goes': [
    changeSite("mistype the backend's port"),
    ...rolledBack,
    changeSite('move only the application'),
    ...rolledBack,
    changeSite('remove only the application'),
    ...rolledBack,
  ],
  "an item does not break another item's probe": [
    changeSite('change the password only in the database'),
    ...rolledBack,
    changeSite('remove only the database'),
    ...rolledBack,
  ],
  'a backup storage does not go offline': [changeNas('mistype its export'), ...rolledBack],
  'a new backup storage that is offline fails the run': [
    changeNas('add it with a mistyped export'),
    deployWithExit(4),
    revertCommit(),
  ],
  'parts that depend on each other change in one commit, and in its revert': [
    changeSite('move the application and its backend'),
    deployWithExit(0),
    deployAndRevert(),
    changeSite('change the password in both items'),
    deployWithExit(0),
    deployAndRevert(),
  ],
  'what the lab removes fails nothing, and comes back with the revert': [
    changeSite('remove everything'),
    changeNas('remove it'),
    changeSite('remove the application and its backend'),
    deployWithExit(0),
    deployAndRevert(),
    changePool([], []),
    setPoolMinimum(2),
    deployWithExit(0),
    removePool(),
    deployWithExit(0),
    deployAndRevert(),
  ],
  'what was down before fails nothing': [
    deployDuringOutage('the NAS'),
    deployDuringOutage('the database'),
    crashApp(),
    changeService('motd on nodes'),
    changeSite("mistype the backend's port"),
    deployWithExit(0),
  ],
  'a changed command runs, also in the revert, and a wrong one is rolled back': [
    changeSite('change the command'),
    deployWithExit(0),
    deployAndRevert(),
    changeSite('mistype the command'),
    ...rolledBack,
  ],
  'a change of "privileged" stays visible until its revert': [togglePrivileged(110), deployAndRevert()],
}

const counts: HistoryCounts = new Map()

for (const [rule, commands] of Object.entries(histories)) test(rule, () => runWrittenHistory(commands, counts))

test('these histories use every command for services, and none of their reverts needs an exception', async () => {
  const names = await listCommandNames(serviceArbitraries)
  assert.equal(
    names.filter((name) => counts.get('commands')?.has(name) !== true),
    [],
  )
  assert.equal([...(counts.get('reverts')?.keys() ?? [])], ['deployed'])
})

test.run()
