/** The shortest histories that showed a fault. */
import { test } from 'uvu'
import { setBackup } from './backups.ts'
import {
  addGuest,
  changeService,
  deploy,
  makeMistake,
  moveGuest,
  removeGuest,
  renameGuest,
  revertCommit,
  editAndPull,
  changeGuest,
  editGuestByHand,
} from './commands.ts'
import { runWrittenHistory } from './run-histories.ts'
import { deployWithExit } from './services.ts'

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

test('a corrected option is deployed, although its commit also added a guest and a greeting', () =>
  runWrittenHistory([
    addGuest(130, 'pve1'),
    changeService('motd on all'),
    changeGuest(110, 'bad option'),
    deploy({}, null, 'recover'),
  ]))

test('a revert is deployed after a failed run has enlarged a disk, and so is the next change of that guest', () =>
  runWrittenHistory([
    changeGuest(110, 'larger disk'),
    makeMistake('failing probe'),
    deploy({}, null, 'revert'),
    changeGuest(110, 'memory'),
  ]))

test('a change is deployed while a guest is stopped', () =>
  runWrittenHistory([editGuestByHand(110, 'stop'), changeService('motd on all')]))

test("pull picks up a VM's changed memory and a container's new node", () =>
  runWrittenHistory([editAndPull(120, 'memory'), editAndPull(110, 'migrate')]))

test('a stopped container is passed over, and a stopped VM is started for its rename', () =>
  runWrittenHistory([
    editGuestByHand(110, 'stop'),
    editGuestByHand(120, 'stop'),
    changeService('motd on all'),
    renameGuest(120),
    deploy({}, null, 'recover'),
  ]))

test('a stopped VM without managed files is started for its rename too', () =>
  runWrittenHistory([
    changeService('hosts'),
    deploy({}, null, 'recover'),
    editGuestByHand(120, 'stop'),
    renameGuest(120),
    deploy({}, null, 'recover'),
  ]))

// The fourth call installs the step's file.
test("a run that fails after a killed run's rollback leaves the hosts as they were before both", () =>
  runWrittenHistory([makeMistake('failing probe'), deploy({}, { how: 'killed', nth: 4, when: 'before' }, 'retry')]))

test('a removed guest that is added again under another name is refused until it has its old one, also after a wrong SSH port', () =>
  runWrittenHistory([
    changeService('hosts'),
    deploy({}, null, 'recover'),
    removeGuest(120),
    deploy({}, null, 'recover'),
    makeMistake('closed port'),
    addGuest(120, 'pve2'),
    renameGuest(120),
    deploy({}, null, 'recover'),
  ]))

test("a postponed restart is still reported while the guest is not on the lab's node", () =>
  runWrittenHistory([
    editGuestByHand(120, 'migrate'),
    changeGuest(120, 'memory'),
    deploy({ postponeRestarts: true }, null, 'recover'),
    deploy({}, null, 'recover'),
  ]))

test('a revert takes a guest back into the job that has made its backups', () =>
  runWrittenHistory([setBackup(110, 'none'), removeGuest(120), deployWithExit(0), revertCommit(), deployWithExit(0)]))

test.run()
