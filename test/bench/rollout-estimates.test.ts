import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { planBenchmarkRollouts } from '../../scripts/lib/bench/rollout-estimates.ts'

test('the first deployment of the example lab is over in five minutes, and no ordinary change takes longer', async () => {
  const all = await planBenchmarkRollouts()
  const [first] = all
  assert.ok(first !== undefined && first.hosts === 16 && first.waves <= 26, JSON.stringify(first))
  for (const { name, steps, seconds } of all) assert.ok(steps > 0 && seconds <= 300, `${name}: ${seconds} s`)
})

test.run()
