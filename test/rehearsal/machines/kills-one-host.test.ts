import { test } from 'uvu'
import { halfDonePhases, defineKillTest, singleHostChange } from './kills.ts'

for (const kill of ['deployer-killed', 'wan-cut', 'node-frozen']) defineKillTest(singleHostChange, kill, halfDonePhases)

test.run()
