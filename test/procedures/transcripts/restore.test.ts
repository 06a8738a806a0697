/** Transcripts of `quorate restore`. */
import { test } from 'uvu'
import { withBackedUpLab } from '../restore/recovery-bench.ts'
import { startTranscript } from './transcript.ts'

test('the restore of an existing and of a lost container matches its transcript', () =>
  withBackedUpLab(async (bench) => {
    const { run, compareWith } = startTranscript(bench.folders.repository, bench.transport)
    await run('wiki exists.', 'restore wiki --apply', 4)
    await bench.loseWiki()
    await run('wiki is lost.', 'restore wiki')
    await run('The same as JSON.', 'restore wiki --json')
    await run('The restore.', 'restore wiki --apply')
    await run('A second run.', 'restore wiki --apply')
    compareWith('restore')
  }))

test('a restore of two guests that fails and is resumed matches its transcript', () =>
  withBackedUpLab(async (bench) => {
    const { run, compareWith } = startTranscript(bench.folders.repository, bench.transport)
    await bench.loseWiki()
    bench.sh('pve2', 'qm stop 120; qm destroy 120')
    bench.write('pve2', 'run/sim/fails-to-restore', 'no space left on device')
    await run('Both guests are lost, and the restore of the VM shop fails.', 'restore shop wiki --apply', 4)
    bench.sh('pve2', 'rm run/sim/fails-to-restore')
    await run('The storage has space again.', 'restore shop wiki --apply --json')
    compareWith('restore-resumed')
  }))

test.run()
