/** Written histories for the commands of clones.ts and backups.ts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { backupArbitraries, backUpByHand, destroyAndRevert, runBackupJobs, setBackup, setRetention } from './backups.ts'
import { cloneArbitraries, deployFromBranch, deployFromOutdatedClone } from './clones.ts'
import { addGuest, deploy, makeMistake, type HistoryCommand } from './commands.ts'
import { destroyGuest } from './destruction.ts'
import { listCommandNames, runWrittenHistory, type HistoryCounts } from './run-histories.ts'

const histories: Readonly<Record<string, readonly HistoryCommand[]>> = {
  'an outdated clone destroys no guest that has been released from the lab': [
    deployFromOutdatedClone(110, 'destroyed, reverted and released', 'plain', {}),
  ],
  "--at destroys nothing in a clone that lacks the hosts' commit": [
    deployFromOutdatedClone(120, 'reverted', 'plain', { at: 'HEAD' }),
  ],
  'another branch needs --at, and destroys nothing with it': [
    deployFromBranch(110, 'origin/HEAD', {}),
    deployFromBranch(120, 'origin/main', { at: 'HEAD' }),
  ],
  'a storage at the limit of its own retention takes a final backup, which outlives the jobs': [
    setRetention('storage', 2),
    destroyAndRevert(120, 'the jobs'),
    runBackupJobs(),
  ],
  'a revert deploys although the guest has several backups of one day': [
    setRetention('nodes', 1),
    destroyAndRevert(110, 'a manual backup'),
  ],
  'a revert starts a guest whose disk was enlarged by hand': [destroyAndRevert(110, 'a larger disk')],
  'a destruction that never happened does not let a new job prune manual backups': [
    addGuest(130, 'pve1'),
    setBackup(130, 'none'),
    backUpByHand(130),
    destroyGuest(130, true),
    makeMistake('failing probe'),
    deploy({}, null, 'revert'),
    setBackup(130, 'default'),
  ],
}

const counts: HistoryCounts = new Map()

for (const [rule, commands] of Object.entries(histories)) test(rule, () => runWrittenHistory(commands, counts))

test('these histories use every command for clones and backups, and a job has pruned', async () => {
  const names = await listCommandNames([...cloneArbitraries, ...backupArbitraries])
  assert.equal(
    names.filter((name) => counts.get('commands')?.has(name) !== true),
    [],
  )
  assert.ok(counts.get('backups')?.has('pruning jobs'))
})

test.run()
