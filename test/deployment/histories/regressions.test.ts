/** The shortest histories that showed a fault. */
import { test } from 'uvu'
import { addGuest, changeService, deploy, makeMistake, moveGuest, renameGuest, editAndPull } from './commands.ts'
import { runWrittenHistory } from './run-histories.ts'

test('a wrong SSH port can be corrected if its refused commit also renamed a guest', () =>
  runWrittenHistory([
    changeService('hosts'),
    renameGuest(110),
    makeMistake('closed port'),
    deploy({}, null, 'recover'),
  ]))

test('a wrong SSH port can be corrected if its refused commit also added a guest', () =>
  runWrittenHistory([addGuest(130, 'pve1'), makeMistake('closed port'), deploy({}, null, 'recover')]))

test('reverting the commit of a failed run migrates the guest back', () =>
  runWrittenHistory([moveGuest(110), makeMistake('failing probe'), deploy({}, null, 'revert')]))

// The calls record the rename, set the name, and reboot the VM.
for (const reaction of ['revert', 'recover'] as const)
  for (const nth of [1, 2, 3])
    test(`a VM has the lab's name after a kill at call ${nth} of its rename and "${reaction}"`, () =>
      runWrittenHistory([renameGuest(120), deploy({}, { how: 'killed', nth, when: 'before' }, reaction)]))

test("pull picks up a VM's changed memory and a container's new node", () =>
  runWrittenHistory([editAndPull(120, 'memory'), editAndPull(110, 'migrate')]))

test.run()
