/** What the host script refuses while a generation is armed and activated. */
import { injectBeforeSwap } from '../../deployment/local-host.ts'
import {
  givenActivated,
  givenCall,
  givenArmed,
  givenFailingProgram,
  givenFile,
  givenFolder,
  generationFolder,
  givenProgramHook,
  givenJournalSyncFailure,
  newStagedFile,
  managedFilePath,
  givenProgram,
  refusalSuite,
  givenStaged,
} from './refusal-cases.ts'

const { test, refuses } = refusalSuite('host script: arming and activating')

const root = '"$QUORATE_ROOT"'
const inTurn = { lockstep: { preActions: [] } }
const written = { content: 'new\n' }
const startRollback = `mv ${root}${generationFolder}/armed ${root}${generationFolder}/reverting`

refuses('a step is not armed without the boot guard', {
  given: [givenStaged(), givenFailingProgram('systemctl', '*quorate-guard.service')],
  call: 'arm g1 600',
  says: 'state: cannot install the boot guard that rolls the step back',
})

refuses('a step is not armed without a recorded deadline', {
  given: [givenStaged(), givenFolder(`${generationFolder}/deadline.tmp`)],
  call: 'arm g1 600',
  says: 'state: cannot write the deadline',
})

refuses('a step is not armed if the rollback timer does not start', {
  given: [givenStaged(), givenFailingProgram('systemd-run')],
  call: 'arm g1 600',
  says: 'timer: systemd failed to start the timer: broken',
})

refuses('a step is not armed if systemd accepts the rollback timer but does not run it', {
  given: [givenStaged(), givenFailingProgram('systemctl', 'is-active*.timer')],
  call: 'arm g1 600',
  says: 'timer: systemd failed to start the timer',
})

refuses('a step is not reported as armed if its marker cannot be renamed', {
  given: [givenStaged(), givenFailingProgram('mv', '*/armed')],
  call: 'arm g1 600',
  says: 'state: generation g1 cannot be armed',
})

refuses('a step that is not armed is not activated', {
  given: [givenStaged()],
  call: 'activate g1',
  says: 'state: generation g1 is staged',
})

refuses('a step is not activated if its plan and the copy of the plan are both damaged', {
  given: [
    ...givenArmed(),
    givenFile(`${generationFolder}/plan`, 'one\n'),
    givenFile(`${generationFolder}/plan.copy`, 'other\n'),
  ],
  call: 'activate g1',
  says: 'state: cannot read the list of changes of generation g1',
})

refuses('a step is not activated if the state of its units cannot be saved', {
  given: [...givenArmed(), givenFolder(`${generationFolder}/units.tmp`)],
  call: 'activate g1',
  says: 'state: cannot record which units are active',
})

refuses('a lockstep change does not begin if the state of its units cannot be saved', {
  given: [...givenArmed(inTurn), givenFolder(`${generationFolder}/units.tmp`)],
  call: 'begin g1',
  says: 'state: cannot record which units are active',
})

refuses('a lockstep change is not reported as begun without its journal entry', {
  given: [...givenArmed(inTurn), givenJournalSyncFailure('begun')],
  call: 'begin g1',
  says: 'state: cannot write the journal',
})

refuses('no file is written without a journal', {
  given: [...givenArmed(), givenJournalSyncFailure('activating')],
  call: 'activate g1',
  says: 'state: cannot write the journal',
})

refuses('no unit is reloaded without its journal entry', {
  given: [...givenArmed(), givenJournalSyncFailure('act 0 begin')],
  call: 'activate g1',
  says: 'state: cannot write the journal',
  changes: written,
})

refuses('activation stops if a finished reload cannot be journaled', {
  given: [...givenArmed(), givenJournalSyncFailure('act 0 done')],
  call: 'activate g1',
  says: 'state: cannot write the journal',
  changes: { ...written, reloads: 1 },
})

refuses('a step is not reported as activated without its journal entry', {
  given: [...givenArmed(), givenJournalSyncFailure('activated')],
  call: 'activate g1',
  says: 'state: cannot write the journal',
  changes: { ...written, reloads: 1 },
})

refuses('no file is written once the rollback has started', {
  given: [...givenArmed(), givenProgramHook('sync', '*/units.tmp', startRollback)],
  call: 'activate g1',
  says: 'overtaken: the step has already been rolled back',
  changes: { state: 'reverting' },
})

refuses('no unit is reloaded once the rollback has started', {
  given: [
    givenProgram('roll-back', startRollback),
    ...givenArmed({ actions: [{ run: ['roll-back'] }, { unit: 'web.service', do: 'reload' }] }),
  ],
  call: 'activate g1',
  says: 'overtaken: the step has already been rolled back',
  changes: { ...written, state: 'reverting' },
})

refuses('no unit is reloaded when the rollback timer is about to fire', {
  given: [givenFile('/proc/uptime', '1000.00 0\n'), ...givenArmed(), givenFile('/proc/uptime', '1597.00 0\n')],
  call: 'activate g1',
  says: 'late: no time is left before the rollback timer fires',
  changes: written,
})

refuses('a file is not replaced if its temporary copy cannot be written', {
  given: [...givenArmed(), givenFailingProgram('install')],
  call: 'activate g1',
  says: `failed: ${managedFilePath} cannot be written: broken`,
})

refuses('a file is not replaced if its temporary copy cannot be synced', {
  given: [...givenArmed(), givenFailingProgram('sync', '*/.quorate-g1-0~*')],
  call: 'activate g1',
  says: 'failed: cannot sync the new files to disk',
})

refuses('no unit is reloaded if the folder of a new file cannot be synced', {
  given: [...givenArmed(), givenFailingProgram('sync', '*/etc/web')],
  call: 'activate g1',
  says: 'failed: cannot sync the new files to disk',
  changes: written,
})

refuses('no unit is reloaded if the replaced file cannot be checked for a last-moment edit', {
  given: [...givenArmed(), givenFailingProgram('sha256sum', '*/replaced')],
  call: 'activate g1',
  says: 'failed: cannot check the replaced files for concurrent edits',
  changes: written,
})

refuses('no unit is reloaded if a last-moment edit cannot be saved', {
  given: [
    ...givenArmed(),
    (host) => injectBeforeSwap(host, 'open my $file, ">", $place; print $file "edited"; close $file'),
    givenFailingProgram('cp', '*.edited.tmp'),
  ],
  call: 'activate g1',
  says: `failed: cannot preserve a concurrent edit of ${managedFilePath}`,
  changes: written,
})

refuses('no unit is reloaded if systemd cannot read a new unit file', {
  given: [
    ...givenArmed({ files: [{ ...newStagedFile, path: '/etc/systemd/system/web.service', expectedHash: 'absent' }] }),
    givenFailingProgram('systemctl', 'daemon-reload'),
  ],
  call: 'activate g1',
  says: 'failed: systemctl daemon-reload: broken',
})

refuses('no unit is reloaded if a folder that it needs cannot be created', {
  given: [...givenArmed({ files: [], folders: [`${managedFilePath}/data`] })],
  call: 'activate g1',
  says: 'failed: cannot create a folder',
})

refuses('nothing is written to /etc/pve while an earlier write hangs', {
  given: [
    givenFile('/etc/pve/.version'),
    ...givenArmed({ files: [{ ...newStagedFile, path: '/etc/pve/web.cfg', store: 'pmxcfs', expectedHash: 'absent' }] }),
    givenFailingProgram('flock', '*8'),
  ],
  call: 'activate g1',
  says: 'busy: another write to /etc/pve did not finish within 30 s',
})

refuses('a step is not activated if its plan cannot be read', {
  given: [...givenArmed(), givenFailingProgram('cat', '*/plan')],
  call: 'activate g1',
  says: 'state: cannot read the list of changes of generation g1',
})

/** Generation g1 changed a kernel variable and was confirmed, and g2 is armed to undo it. Setting the variable runs `onWrite` and changes nothing. */
const undoing = (onWrite: string) => [
  givenFile('/variable', 'vm.swappiness = 60\n'),
  givenProgram('sysctl', `if [ "$1" = -a ]; then cat ${root}/variable; else ${onWrite}; fi`),
  givenProgram('change', `echo 'vm.swappiness = 1' >${root}/variable`),
  ...givenActivated({ actions: [{ run: ['change'] }], rollback: { state: ['sysctl'] } }),
  givenCall('confirm', 'g1'),
  givenStaged({ generation: 'g2', files: [], actions: [], undoneGenerations: ['g1'] }),
  givenCall('arm', 'g2', '600'),
]

refuses('a step that undoes another one fails if the running state cannot be restored', {
  given: undoing(':'),
  call: 'activate g2',
  says: 'failed: the running state cannot be restored: vm.swappiness is 1 instead of 60',
})

refuses('a step that undoes another one stops restoring the running state once its own rollback has started', {
  given: undoing(startRollback.replaceAll('/g1/', '/g2/')),
  call: 'activate g2',
  says: 'overtaken: the step has already been rolled back',
})

refuses('nothing is written to /etc/pve while it is not mounted', {
  given: givenArmed({
    files: [{ ...newStagedFile, path: '/etc/pve/web.cfg', store: 'pmxcfs', expectedHash: 'absent' }],
  }),
  call: 'activate g1',
  says: 'failed: /etc/pve/web.cfg cannot be written: /etc/pve is not mounted',
})

test.run()
