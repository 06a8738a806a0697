/** Every kind of background job is awaited in the same way. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createHostCommandRunner } from '../../scripts/lib/hosts/command-runner.ts'
import type { TabSeparatedFields } from '../../scripts/lib/hosts/script-call.ts'
import { waitForAptJob } from '../../scripts/lib/hosts/packages/install-packages.ts'
import { waitForPvecm } from '../../scripts/lib/proxmox/cluster/change-membership.ts'
import { createAndStartGuest } from '../../scripts/lib/proxmox/guests/create-guest.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import type { FailureCode } from '../../scripts/lib/failure-codes.ts'
import { assertRefused } from '../tools/assert-refused.ts'
import { createScriptedHosts, encodeBase64Text, refusalReply } from '../deployment/scripted-hosts.ts'

type Hosts = ReturnType<typeof createScriptedHosts>
type Reply = readonly TabSeparatedFields[]

interface JobKind {
  readonly verb: string
  readonly running: Reply
  readonly ended: Reply
  readonly wait: (hosts: Hosts) => Promise<unknown>
}

const output = encodeBase64Text('ok')
const wiki = { node: 'n1', tool: 'pct', vmid: 110, template: null, commands: [], needs: [], title: 'a wiki' } as const

const kinds = {
  task: {
    verb: 'tasked',
    running: [['running', '']],
    ended: [['ended', '0', output]],
    wait: ({ session, clock, keepLease }) => createHostCommandRunner(session, clock, keepLease).run('n1', ['true']),
  },
  apt: {
    verb: 'installing',
    running: [['installing', 'running']],
    ended: [['installing', 'install', '0']],
    wait: (hosts) => waitForAptJob(hosts, 'n1'),
  },
  creation: {
    verb: 'made',
    running: [['making', 'running', output]],
    ended: [['making', '0', output]],
    wait: (hosts) => createAndStartGuest(hosts, 'wiki', { ...wiki, unmanaged: true }, true, new Set()),
  },
  pvecm: {
    verb: 'cluster-moved',
    running: [['move', 'running', output]],
    ended: [['move', '0', output]],
    wait: ({ session, clock, keepLease }) => waitForPvecm(session, clock, 'n1', keepLease),
  },
} satisfies Record<string, JobKind>

const failure = (code: FailureCode, exit: 4 | 5): FailureError =>
  new FailureError({ code, what: 'no route', where: 'n1', now: '-', next: '-' }, exit)

/** The host does not respond between these times. The lease needs it, as in a lab with one node. */
function withOutage({ verb, running, ended }: JobKind, fromMs: number, toMs: number): Hosts {
  const isDown = (): boolean => hosts.clock.now() >= fromMs && hosts.clock.now() < toMs
  const hosts: Hosts = createScriptedHosts({
    [verb]: () => {
      if (isDown()) throw failure('host-unreachable', 4)
      return hosts.clock.now() < fromMs ? running : ended
    },
  })
  return { ...hosts, keepLease: () => (isDown() ? Promise.reject(failure('lease-lost', 4)) : Promise.resolve()) }
}

for (const [name, kind] of Object.entries<JobKind>(kinds)) {
  test(`${name}: waiting continues through four minutes without a connection`, async () => {
    const hosts = withOutage(kind, 90_000, 330_000)
    await kind.wait(hosts)
    assert.is(hosts.clock.now(), 330_000)
  })

  test(`${name}: waiting fails five minutes after the host's last response`, async () => {
    const hosts = withOutage(kind, 90_000, Infinity)
    await assertRefused(kind.wait(hosts), 'host-unreachable', ['n1 stopped responding', 'no route'])
    assert.is(hosts.clock.now(), 360_000)
  })

  test(`${name}: a refusal ends the wait at once`, async () => {
    const hosts = createScriptedHosts({ [kind.verb]: refusalReply('no room') })
    await assertRefused(kind.wait(hosts), 'host-refused', ['no room'])
    assert.is(hosts.clock.now(), 0)
  })
}

test('the timeout factor extends the wait for a lost connection', async () => {
  const hosts = withOutage(kinds.apt, 0, 570_000)
  await kinds.apt.wait({ ...hosts, session: { ...hosts.session, timeoutFactors: { lab: 1, hosts: { n1: 2 } } } })
  assert.is(hosts.clock.now(), 570_000)
})

test('a run that was taken over stops waiting at once', async () => {
  const hosts = { ...withOutage(kinds.apt, 0, Infinity), keepLease: () => Promise.reject(failure('lease-lost', 5)) }
  await assertRefused(kinds.apt.wait(hosts), 'lease-lost', [], 5)
  assert.is(hosts.clock.now(), 0)
})

test('a run does not continue after the job if it still cannot renew the lease', () => {
  const hosts = { ...withOutage(kinds.apt, 0, 60_000), keepLease: () => Promise.reject(failure('lease-lost', 4)) }
  return assertRefused(kinds.apt.wait(hosts), 'lease-lost')
})

test('apt: waiting for a job that never ends fails after 12 hours', () =>
  assertRefused(kinds.apt.wait(createScriptedHosts({ installing: kinds.apt.running })), 'command-timeout', [
    'n1',
    '12 hours',
  ]))

test('a guest creation whose job has died fails at once, and names the likely causes', async () => {
  const hosts = createScriptedHosts({ made: [['making', 'broken', output]] })
  await assertRefused(kinds.creation.wait(hosts), 'guest-create-failed', ['killed, or the node rebooted'])
  assert.is(hosts.clock.now(), 0)
})

test.run()
