/** Refusals that occur between planning a step and arming its rollback timer. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertRefused, assertFailure } from '../../tools/assert-refused.ts'
import type { Session } from '../../../scripts/lib/hosts/session.ts'
import type { RolloutState } from '../../../scripts/lib/engine/step/rollout-state.ts'
import { stageLocalCopiesOfPmxcfsFiles } from '../../../scripts/lib/engine/step/files/local-copies.ts'
import { uploadAndStageHostFiles, type FileStagingRequest } from '../../../scripts/lib/hosts/client/stage.ts'
import { armLockstepRollbackTimers } from '../../../scripts/lib/engine/step/lockstep.ts'
import { sshEndpointsRequiredAfterStep } from '../../../scripts/lib/engine/step/access/deployer-logins.ts'
import { UntrustedSshHostKeyError } from '../../../scripts/lib/ssh/connect-errors.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import type { LockstepPlan } from '../../../scripts/lib/rollout/rollout.ts'
import { useAndClose } from '../../tools/closing.ts'
import { readHostFile, startDeployedBench } from '../../deployment/bench.ts'
import { interceptMessages } from '../../deployment/intercept-messages.ts'
import { renderSmallLab, webRenderer } from '../../deployment/labs/small-lab.ts'
import { createScriptedHosts } from '../../deployment/scripted-hosts.ts'

test('a lockstep step is refused unless all hosts are armed within the time that the service allows', async () => {
  const hosts = createScriptedHosts({})
  const armedIn = (seconds: number) =>
    armLockstepRollbackTimers(hosts, { apartSeconds: 30 } as LockstepPlan, () => hosts.clock.sleep(seconds * 1000))
  await armedIn(30)
  await assertRefused(armedIn(31), 'timer-skew', ['31.0 s'], 3)
})

test('a file in /etc/pve is not changed while the local copy on a node differs from it', () => {
  const [path, local] = ['/etc/pve/corosync.conf', '/etc/corosync/corosync.conf']
  const { session } = createScriptedHosts({ look: [['path', local, '0'.repeat(64), '0644', 'root:root']] })
  const n1 = { parts: [{ files: [{ path, copy: { path: local, acts: [] } }] }] }
  const course = { facts: new Map([['n1', { host: 'n1' }]]), lost: new Set(), target: { hosts: { n1 } }, before: {} }
  const file = {
    path,
    op: 'put',
    store: 'pmxcfs',
    expectedHash: 'old bytes',
    serial: { prefix: 'version', onRevert: 3 },
  }
  const staged = { host: 'n1', generation: 'g1', files: [file] } as unknown as FileStagingRequest
  return assertRefused(
    stageLocalCopiesOfPmxcfsFiles(session, course as unknown as RolloutState, [staged]),
    'shared-file-differs',
    [local, 'n1', path],
  )
})

test('a plan is refused if a new management address does not answer and no step opens it', () => {
  const one = renderSmallLab({ body: 'one' })
  const n1 = { ...one.hosts['n1']!, way: { ...one.hosts['n1']!.way, addresses: ['192.0.2.11', '192.0.2.99'] } }
  return useAndClose(startDeployedBench(one, 20, [webRenderer]), async (bench) => {
    const { exit, failure } = await bench.deploy({ ...one, hosts: { ...one.hosts, n1 } }, { apply: false })
    assert.is(exit, 4)
    assertFailure(failure, 'ssh-lockout', ['n1', '192.0.2.99'])
  })
})

test('a step is refused if a new management address presents a host key that is not pinned', () => {
  const otherKey = new UntrustedSshHostKeyError(
    { code: 'host-key-unpinned', what: 'its key is not pinned', where: 'n1', now: '-', next: '-' },
    4,
  )
  const session: Session = { ...createScriptedHosts({}).session, testLogin: () => Promise.resolve(otherKey) }
  const opens = [{ address: '192.0.2.99', port: 22, user: 'root' }]
  const ways = [{ host: 'n1', keeps: [], opens, closes: [], carriers: [] }]
  return assertRefused(sshEndpointsRequiredAfterStep(session, { ways }), 'host-key-unpinned')
})

test('nothing is uploaded if the host names an unexpected generation folder', async () => {
  const { session, verbs } = createScriptedHosts({ open: [['folder', '/etc']] })
  const wanted = { host: 'n1', generation: 'g1', files: [], actions: [], copyRestoreActions: [], record: null }
  const ended = await uploadAndStageHostFiles(session, wanted).then(() => 'staged', String)
  assert.match(ended, /n1 .*unexpected folder "\/etc".* g1/)
  assert.equal(verbs, ['open'])
})

test('no further step begins once the lease cannot be renewed on a majority of nodes', () =>
  useAndClose(startDeployedBench(renderSmallLab({ body: 'one' }), 20, [webRenderer]), async (bench) => {
    const lost = new FailureError({ code: 'host-unreachable', what: 'timed out', where: 'n2', now: '-', next: '-' }, 4)
    const connect = interceptMessages(bench.connect, async ({ host, verb }, send) => {
      if (verb === 'lease renew' && host !== 'n1') throw lost
      const answer = await send()
      // A renewal is due after a third of the lease.
      if (verb === 'confirm') await bench.lab.clock.sleep(21_000)
      return answer
    })
    const { exit, failure } = await bench.deploy(renderSmallLab({ body: 'two' }), { connect, leaseSeconds: 60 })
    assertFailure(failure, 'lease-lost', ['1 of 3'])
    assert.equal([exit, readHostFile(bench, 'n3')], [4, 'one\n'])
  }))

test.run()
