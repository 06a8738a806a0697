/** What the host script refuses while a generation is confirmed, held or rolled back, and while a host is released. */
import {
  givenActivated,
  givenCall,
  givenArmed,
  givenFailingProgram,
  givenFile,
  givenFolder,
  generationFolder,
  newStagedFile,
  refusalSuite,
  hostStateFolder,
} from './refusal-cases.ts'

const { test, refuses } = refusalSuite('host script: confirming and rolling back')

const confirmed = [...givenActivated(), givenCall('confirm', 'g1')]
const unfinished = { call: 'confirm g1', changes: { state: 'confirmed' } }

refuses('a step that was not activated is not prepared', {
  given: givenArmed(),
  call: 'prepare g1',
  says: 'state: generation g1 was not activated',
})

refuses('a step that was rolled back is not prepared', {
  given: [...givenActivated(), givenCall('revert', 'g1')],
  call: 'prepare g1',
  says: 'overtaken: generation g1 is reverted',
})

refuses('a step that was rolled back is not confirmed', {
  given: [...givenActivated(), givenCall('revert', 'g1')],
  call: 'confirm g1',
  says: 'overtaken: generation g1 is reverted',
})

refuses('the units of a confirmed step are not stopped', {
  given: confirmed,
  call: 'hold g1',
  says: 'overtaken: generation g1 is done',
})

refuses('a step is not reported as held if a unit does not stop', {
  given: [...givenActivated(), givenFailingProgram('systemctl', "'stop web.service'")],
  call: 'hold g1',
  says: 'failed:  systemctl stop web.service (broken)',
})

refuses('a held step is not confirmed if its units do not start again', {
  given: [...givenActivated(), givenCall('hold', 'g1'), givenFailingProgram('systemctl', "'reload web.service'")],
  call: 'confirm g1',
  says: 'failed:  systemctl reload web.service (broken)',
})

refuses('a step stays unfinished if an adopted file cannot be saved', {
  given: [...givenActivated(), givenFile(`${hostStateFolder}/adopted`)],
  ...unfinished,
  says: 'state: cannot save the original files in',
})

refuses('a step stays unfinished if the list of managed files cannot be written', {
  given: [...givenActivated(), givenFolder(`${hostStateFolder}/files.tmp`)],
  ...unfinished,
  says: 'state: cannot write the list of managed files',
})

refuses('a step stays unfinished if the manifest cannot be written', {
  given: [...givenActivated(), givenFailingProgram('cp', '*/manifest.json.tmp')],
  ...unfinished,
  says: 'state: cannot write manifest.json',
})

refuses('a step stays unfinished if the new state cannot be synced', {
  given: [...givenActivated(), givenFailingProgram('sync', '*/files.tmp*')],
  ...unfinished,
  says: 'state: cannot record the deployed state',
})

refuses('a step stays unfinished if the folders that it created cannot be recorded', {
  given: [
    ...givenActivated({ files: [{ ...newStagedFile, path: '/etc/web/sites/new.conf', expectedHash: 'absent' }] }),
    givenFolder(`${hostStateFolder}/folders.tmp`),
  ],
  ...unfinished,
  says: 'state: cannot write the list of folders',
})

refuses('a step stays unfinished if the origin of a file cannot be recorded', {
  given: [
    ...givenActivated({ origins: [{ path: '/etc/x', origin: 'created', hash: 'absent' }] }),
    givenFolder(`${hostStateFolder}/created/%etc%x.tmp`),
  ],
  ...unfinished,
  says: 'state: cannot record which files quorate created',
})

refuses('a step stays unfinished if the earlier state of a unit cannot be recorded', {
  given: [
    ...givenActivated({ unitTracking: { track: ['web.service'], untrack: [] } }),
    givenFolder(`${hostStateFolder}/units/web.service.tmp`),
  ],
  ...unfinished,
  says: 'state: cannot record which units were enabled before',
})

refuses('a step stays unfinished if its marker cannot be renamed', {
  given: [...givenActivated(), givenFailingProgram('mv', `*${generationFolder}/done`)],
  ...unfinished,
  says: 'state: generation g1 cannot be marked as finished',
})

refuses('a rollback of an armed step does not start if its marker cannot be renamed', {
  given: [...givenActivated(), givenFailingProgram('mv', '*/reverting')],
  call: 'revert g1',
  says: 'state: generation g1 cannot be rolled back',
})

refuses('the boot guard restores no file if the marker of the step cannot be renamed', {
  given: [...givenActivated(), givenFailingProgram('mv', '*/reverting')],
  call: 'early',
  withoutFence: true,
  says: 'state: generation g1 cannot be rolled back',
})

refuses('a rollback of a prepared step does not start if its marker cannot be renamed', {
  given: [...givenActivated(), givenCall('prepare', 'g1'), givenFailingProgram('mv', '*/reverting')],
  call: 'revert g1',
  says: 'state: generation g1 cannot be rolled back',
})

refuses('a rollback is not reported as finished if its marker cannot be renamed', {
  given: [...givenArmed(), givenFailingProgram('mv', '*/reverted')],
  call: 'revert g1',
  says: 'state: generation g1 cannot be marked as finished',
  changes: { state: 'reverting' },
})

refuses('a failed deployment is not reported as recorded if the record cannot be written', {
  given: [givenFolder(`${hostStateFolder}/failed.tmp`)],
  call: ['failed', 'failed LQ=='],
  says: 'state: cannot write to /var/lib/quorate',
})

refuses('a host with an armed step is not released', {
  given: givenArmed(),
  call: 'release apply',
  says: 'pending: generation g1 is still armed',
})

refuses('a host keeps its state if the boot guard cannot be disabled', {
  given: [...confirmed, givenFailingProgram('systemctl', 'disable*')],
  call: 'release apply',
  says: 'state: cannot remove the boot guard: broken',
})

refuses('a host is not reported as released if its state cannot be removed', {
  given: [...confirmed, givenFailingProgram('rm', '*/manifest.json*')],
  call: 'release apply',
  says: 'state: cannot remove the contents of /var/lib/quorate: broken',
})

test.run()
