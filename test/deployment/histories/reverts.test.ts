/** Each kind of change is deployed and reverted. The exceptions that a history needs are exactly those that it names. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { backUpByHand, runBackupJobs, setBackup } from './backups.ts'
import {
  addGuest,
  changeGuest,
  changePool,
  changeService,
  editFileByHand,
  makeMistake,
  moveGuest,
  removeGuest,
  renameGuest,
  revertCommit,
  type HistoryCommand,
} from './commands.ts'
import { destroyGuest } from './destruction.ts'
import { runWrittenHistory, type HistoryCounts } from './run-histories.ts'
import { changeNas, changeSite, crashApp, deployAndRevert, deployWithExit, setPoolMinimum } from './services.ts'

const [deployed, reverted] = [deployWithExit(0), deployAndRevert()]

function revertsWith(exception: string, story: string, commands: readonly HistoryCommand[]): void {
  test(story, async () => {
    const counts: HistoryCounts = new Map()
    await runWrittenHistory(commands, counts)
    assert.equal([...(counts.get('reverts')?.keys() ?? [])], [exception])
  })
}

const reverts = (change: string, commands: readonly HistoryCommand[]) =>
  revertsWith('deployed', `the revert of ${change} deploys`, [...commands, reverted])

reverts('a new guest and two removed ones', [addGuest(130, 'pve2'), removeGuest(110), removeGuest(120)])
reverts('migrations and renames', [moveGuest(110), moveGuest(120), renameGuest(110), renameGuest(120)])
reverts(
  'changed settings and new disks',
  (['memory', 'second disk', 'with a restart'] as const).flatMap((how) => [
    changeGuest(110, how),
    changeGuest(120, how),
  ]),
)
reverts('new and removed files', [changeService('motd on all'), changeService('hosts')])
reverts('destructions with and without a backup', [destroyGuest(110, true), reverted, destroyGuest(120, false)])
reverts('two guests that leave their job in turn', [
  runBackupJobs(),
  backUpByHand(110),
  setBackup(110, 'none'),
  deployed,
  setBackup(120, 'none'),
  reverted,
  setBackup(110, 'daily'),
  deployed,
])
reverts('a new backup storage that has been used', [changeNas('add it'), deployed, runBackupJobs()])
reverts('a changed pool with a higher minimum', [changePool(['pve1', 'pve2'], []), setPoolMinimum(2)])
reverts('a changed pool with a lower minimum', [
  changePool([], []),
  setPoolMinimum(2),
  deployed,
  setPoolMinimum(1),
  changePool(['pve1', 'pve2'], []),
])
reverts('a change that has taken an application down since', [
  changeSite('change the password in both items'),
  deployed,
  crashApp(),
])

revertsWith('The commit has enlarged a disk.', 'a disk does not shrink', [changeGuest(110, 'larger disk'), reverted])
revertsWith('The revert would delete backups.', 'a job that returns prunes no manual backup', [
  setBackup(110, 'none'),
  backUpByHand(110),
  reverted,
])
test('a guest returns to its job only with the retention that it had', () =>
  runWrittenHistory([
    setBackup(110, 'none'),
    setBackup(120, 'none'),
    deployed,
    setBackup(110, 'daily'),
    makeMistake('short retention'),
    deployWithExit(4),
  ]))

revertsWith('The commit was a repair.', 'a revert does not take a repaired site down again', [
  crashApp(),
  changeSite("mistype the backend's port"),
  deployed,
  changeSite('move the application and its backend'),
  reverted,
])
revertsWith('Someone has changed a host since.', 'a revert overwrites no edit', [
  renameGuest(110),
  deployed,
  editFileByHand('pve1'),
  revertCommit(),
])
revertsWith('A group cannot spare a member.', 'a revert does not interrupt the last healthy member', [
  changePool(['pve1'], []),
  deployed,
  changePool([], ['pve2']),
  revertCommit(),
])

test.run()
