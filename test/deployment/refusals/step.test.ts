/** Refusals on the way from a plan to an armed step. */
import { test } from 'uvu'
import { assertRefused } from '../../tools/assert-refused.ts'
import type { Session } from '../../../scripts/lib/deployment/host/session.ts'
import type { Course } from '../../../scripts/lib/deployment/step/course.ts'
import { withCopies } from '../../../scripts/lib/deployment/step/files/copies.ts'
import type { Stage } from '../../../scripts/lib/deployment/step/files/stage.ts'
import { armTogether } from '../../../scripts/lib/deployment/step/revert-timer.ts'
import { refuseShut } from '../../../scripts/lib/deployment/step/ways-in.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import type { Lockstep, Rollout } from '../../../scripts/lib/rollout/rollout.ts'
import { smallRendering } from '../labs/small-lab.ts'
import { scriptedHosts } from '../scripted-hosts.ts'

test('hosts that change in lockstep have to be armed within the time that the service allows', async () => {
  const hosts = scriptedHosts({})
  const armedIn = (seconds: number) =>
    armTogether(hosts, { apartSeconds: 30 } as Lockstep, () => hosts.clock.sleep(seconds * 1000))
  await armedIn(30)
  await assertRefused(armedIn(31), 'the hosts were armed 31.0 s apart', 3)
})

test('a file in /etc/pve is not changed while the local copy on a node differs from it', () => {
  const [path, local] = ['/etc/pve/corosync.conf', '/etc/corosync/corosync.conf']
  const { session } = scriptedHosts({ look: [['path', local, 'other bytes', '0644', 'root:root']] })
  const n1 = { parts: [{ files: [{ path, copy: { path: local, acts: [] } }] }] }
  const course = { facts: new Map([['n1', { host: 'n1' }]]), lost: new Set(), target: { hosts: { n1 } }, before: {} }
  const file = { path, op: 'put', store: 'pmxcfs', expect: 'old bytes', serial: { prefix: 'version', onRevert: 3 } }
  const stage = { host: 'n1', generation: 'g1', files: [file] } as unknown as Stage
  return assertRefused(
    withCopies(session, course as unknown as Course, [stage]),
    `${local} on n1 is not what ${path} holds`,
  )
})

test('a new management address is refused if it does not answer and no step opens it', () => {
  const before = smallRendering({ body: 'one' }).hosts
  const n1 = { ...before['n1']!, way: { ...before['n1']!.way, addresses: ['192.0.2.11', '192.0.2.99'] } }
  const timedOut = new FailureError({ what: 'timed out', where: 'n1', now: '-', next: '-' }, 4)
  const session: Session = {
    ...scriptedHosts({}).session,
    comeIn: (_host, { address }) => Promise.resolve(address === '192.0.2.99' ? timedOut : null),
  }
  const nothingToDo = { waves: [] } as unknown as Rollout
  return assertRefused(
    refuseShut(session, nothingToDo, before, { n1 }),
    /^n1 does not let the deployer in at 192.0.2.99/,
  )
})

test.run()
