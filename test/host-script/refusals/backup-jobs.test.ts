/** What the host script refuses when it pauses or resumes the pruning of backup jobs. */
import { givenFile, refusalSuite } from './refusal-cases.ts'

const { test, refuses } = refusalSuite('host script: backup jobs')

refuses('former jobs are not reported as recorded while /etc/pve is not mounted', {
  call: ['jobs', 'former []'],
  says: 'pmxcfs: cannot record the backup jobs',
})

refuses('a damaged jobs.cfg is not written', {
  call: ['jobs', 'config absent ?'],
  says: 'input: cannot decode jobs.cfg',
})

refuses('jobs.cfg is not replaced if it was edited after it was read', {
  given: [givenFile('/etc/pve/.version'), givenFile('/etc/pve/jobs.cfg', 'vzdump: new\n')],
  call: ['jobs', `config ${'0'.repeat(64)} eAo=`],
  says: 'shared: /etc/pve/jobs.cfg changed',
})

test.run()
