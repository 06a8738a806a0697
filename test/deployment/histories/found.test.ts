/** The shortest histories that showed a fault. */
import { test } from 'uvu'
import { addGuest, changeService, deploy, makeMistake, renameGuest } from './commands.ts'
import { runHistory } from './run-histories.ts'

test('a wrong SSH port can be corrected if its refused commit also renamed a guest', () =>
  runHistory([changeService('hosts'), renameGuest(110), makeMistake('closed port'), deploy({}, null, 'recover')]))

test('a wrong SSH port can be corrected if its refused commit also added a guest', () =>
  runHistory([addGuest(130, 'pve1'), makeMistake('closed port'), deploy({}, null, 'recover')]))

test.run()
