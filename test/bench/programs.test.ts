import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runBenchProgram } from '../../scripts/lib/bench/programs.ts'

test('a character that a program writes in two pieces stays intact', async () => {
  assert.is(await runBenchProgram('sh', ['-c', String.raw`printf '\303'; sleep 0.1; printf '\244'`]), 'ä')
})

test.run()
