/** What the host script refuses while a generation is opened, staged, checked or discarded. */
import { contentSha256 } from '../../deployment/local-host.ts'
import {
  givenCall,
  givenArmed,
  givenFailingProgram,
  givenFile,
  stagedFileLine,
  givenFullDisk,
  givenFolder,
  generationFolder,
  managedFilePath,
  givenProgram,
  refusalSuite,
  givenStaged,
  hostStateFolder,
} from './refusal-cases.ts'

const { test, refuses } = refusalSuite('host script: staging')

const opened = givenCall('open', 'g1')
const guest = '/etc/pve/nodes/n1/lxc/100.conf'

refuses('a generation that exists is not opened again', {
  given: [givenFile(`${generationFolder}/done`)],
  call: 'open g1',
  says: 'state: cannot create generation g1',
})

refuses('no generation is opened while an update is running', {
  given: [givenFile(`${hostStateFolder}/task/log`)],
  call: 'open g1',
  says: 'pending: an update is not finished',
})

refuses('stage refuses an unknown input line', {
  given: [opened],
  call: ['stage g1', 'dance'],
  says: 'input: the stage command accepts only file,',
})

refuses('a damaged upload of the rollback script is refused', {
  given: [opened, givenFile(`${generationFolder}/host.sh`, 'half')],
  call: ['stage g1', `sum host.sh ${contentSha256('whole')}`],
  says: 'hash: host.sh was corrupted during the upload',
})

refuses('staging fails if the script is neither uploaded nor on the host', {
  given: [opened],
  call: ['stage g1', `sum host.sh ${contentSha256('whole')}`],
  says: 'state: cannot copy the script',
})

refuses('a generation is not staged if its plan cannot be synced', {
  given: [opened, givenFailingProgram('sync', '*/plan.copy*')],
  call: 'stage g1',
  says: 'state: cannot sync the staged files to disk',
})

refuses('staging fails if its marker cannot be synced', {
  given: [opened, givenFailingProgram('sync', '*/staged*')],
  call: 'stage g1',
  says: 'state: cannot mark the generation as staged',
  changes: { state: 'staged' },
})

refuses('a file is not staged if its old content cannot be saved', {
  given: [opened, givenFailingProgram('cp', '*/old/0')],
  call: ['stage g1', stagedFileLine({})],
  says: `changed: cannot save the old ${managedFilePath}`,
})

refuses('a file is not staged if its mode cannot be read', {
  given: [opened, givenFailingProgram('stat')],
  call: ['stage g1', stagedFileLine({})],
  says: `changed: cannot read the mode of ${managedFilePath}`,
})

refuses('a new file is not staged if its absence cannot be recorded', {
  given: [opened, givenFolder(`${generationFolder}/old/0.is`)],
  call: ['stage g1', stagedFileLine({ at: '/etc/web/new.conf', expect: 'absent' })],
  says: 'state: cannot record the previous state of /etc/web/new.conf',
})

refuses('saved content is not read from outside the generations', {
  given: [opened],
  call: ['stage g1', stagedFileLine({ from: '../../../../etc/web/web.conf' })],
  says: 'input: invalid path of a saved file',
})

refuses('a file is not staged if its key is gone', {
  given: [opened],
  call: ['stage g1', stagedFileLine({ from: 'keys/gone.pem' })],
  says: `state: the key for ${managedFilePath} no longer exists on this host`,
})

refuses("a removal is not staged without the package's version of the file", {
  given: [
    opened,
    givenFile(`${hostStateFolder}/packaged/%etc%web%web.conf`, `${contentSha256('old\n')} 0644 root:root\n`),
    givenFailingProgram('cp'),
  ],
  call: ['stage g1', stagedFileLine({ op: 'remove' })],
  says: `state: cannot stage the package's version of ${managedFilePath}`,
})

refuses('a rollback is not staged if the saved content is gone', {
  given: [opened],
  call: ['stage g1', stagedFileLine({ from: 'g0/old/0' })],
  says: `state: the old ${managedFilePath} is no longer stored on this host`,
})

refuses('a file that pmxcfs copies is not staged if it does not exist', {
  given: [opened],
  call: ['stage g1', stagedFileLine({ op: 'copy', at: '/etc/web/copy.conf', expect: 'absent', prefix: 'version' })],
  says: 'changed: /etc/web/copy.conf does not exist',
})

refuses('a file that pmxcfs copies is not staged without its rollback version', {
  given: [opened, givenFolder(`${generationFolder}/old/0.back`)],
  call: ['stage g1', stagedFileLine({ op: 'copy', prefix: 'version' })],
  says: `state: cannot prepare the old ${managedFilePath} for a rollback`,
})

refuses('a guest is not staged if its configuration cannot be read', {
  given: [opened, givenFile(guest, 'memory: 512\n'), givenFailingProgram('awk')],
  call: ['stage g1', stagedFileLine({ at: guest, expect: 'absent' })],
  says: 'state: cannot process a guest configuration',
})

refuses('validation fails if the checkers cannot be started', {
  given: [givenStaged(), givenProgram('unshare', 'exit 1'), givenFile(`${generationFolder}/host.sh`, 'exit 1\n')],
  call: ['validate g1 20', 'run true'],
  withoutFence: true,
  says: 'state: cannot run the configuration checks',
})

refuses('an armed generation is not discarded', {
  given: givenArmed(),
  call: 'discard g1',
  says: 'state: generation g1 is armed',
})

refuses('a generation that cannot be removed is not reported as discarded', {
  given: [givenStaged(), givenFailingProgram('rm', '*/generations/g1')],
  call: 'discard g1',
  says: 'state: cannot remove generation g1',
})

refuses('an armed generation is not recorded as up to date', {
  given: givenArmed({ files: [] }),
  call: 'record g1',
  says: 'state: generation g1 is armed',
})

refuses('a damaged upload of a file is refused, and the file is named', {
  given: [opened, givenFile(`${generationFolder}/new/0`, 'half')],
  call: ['stage g1', stagedFileLine({})],
  says: `hash: ${managedFilePath} was corrupted during the upload`,
})

/** Reading /dev/full never ends, so sha256sum must not get that far. */
const planOnFullDisk = [opened, givenFullDisk(`${generationFolder}/plan`), givenFailingProgram('sha256sum')]

refuses('a generation is not staged if a file cannot be added to its plan', {
  given: planOnFullDisk,
  call: ['stage g1', stagedFileLine({ op: 'remove', at: '/etc/web/gone.conf', expect: 'absent' })],
  says: 'state: cannot write the plan',
})

refuses('a generation is not staged if an action cannot be added to its plan', {
  given: planOnFullDisk,
  call: ['stage g1', 'act systemctl reload web.service'],
  says: 'state: cannot write the plan',
})

refuses('the generation that a rollback undoes cannot be a path', {
  given: [opened],
  call: ['stage g1', 'undoes ../g0'],
  says: 'state: cannot write the plan',
})

test.run()
