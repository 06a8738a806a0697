import { test } from 'uvu'
import { halfDonePhases, defineKillTest, allHostsChange } from './kills.ts'

defineKillTest(allHostsChange, 'deployer-killed', halfDonePhases)

test.run()
