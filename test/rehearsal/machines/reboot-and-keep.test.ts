/** Runs two rehearsals from the same base. The second reuses the deployed base. */
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { halfDonePhases, defineKillTest, singleHostChange } from './kills.ts'
import { withLabRepository, launcher, rehearsalLeftovers, startRehearsal, twinTest } from './rehearse.ts'
import { isExhaustiveRun } from '../../tools/cases.ts'

// A probe writes nothing, so a power cut before it has the same effect as one after it.
defineKillTest(singleHostChange, 'node-rebooted', isExhaustiveRun ? halfDonePhases : ['activated'])

/** Simulates a user who opens a shell on a rehearsal host and types these lines. */
function runInShell(folder: string, host: string, lines: string) {
  const words = [launcher, 'rehearse', '--lab', join(folder, 'lab'), '--shell', host]
  return spawnSync(process.execPath, words, { cwd: folder, input: lines, encoding: 'utf8' })
}

twinTest('with --keep, --shell opens a shell on a rehearsal host until Ctrl-C stops the rehearsal', () =>
  withLabRepository(
    'test/labs/trio',
    [],
    async (folder) => {
      const nothing = runInShell(folder, 'n1', '')
      assert.is(nothing.status, 4, nothing.stderr)
      assert.match(nothing.stderr, 'no rehearsal hosts are running')
      const child = startRehearsal(folder, '--keep')
      child.stdout.resume()
      const ended = new Promise<number | null>((resolve) => void child.once('close', resolve))
      let log = ''
      try {
        const kept = new Promise<true>((resolve) => {
          child.stderr.on('data', (chunk: Buffer) => {
            log += chunk.toString()
            if (log.includes('the rehearsal hosts are still running')) resolve(true)
          })
        })
        assert.is(await Promise.race([kept, ended]), true, log.slice(-3000))
        const seen = runInShell(
          folder,
          'n2',
          'hostname\nsystemctl is-active ssh corosync\ncorosync-quorumtool -s | grep ^Quorate\nfalse\n',
        )
        assert.is(seen.status, 0, seen.stderr)
        assert.match(seen.stdout, /^n2\nactive\nactive\nQuorate: +Yes\n$/)
        const stranger = runInShell(folder, 'n9', 'hostname\n')
        assert.is(stranger.status, 2, stranger.stderr)
        assert.match(stranger.stderr, 'no rehearsal host named "n9"')
      } finally {
        child.kill('SIGINT')
      }
      assert.is(await ended, 0, log.slice(-3000))
      assert.equal(rehearsalLeftovers(), [])
    },
    singleHostChange.base,
  ),
)

test.run()
