/** A run stops before its first step if a host is not in a state to be deployed to. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertRefused, assertFailure, expectFailure } from '../../tools/assert-refused.ts'
import { renderers } from '../../../renderers/index.ts'
import { runDeployment } from '../../../scripts/lib/deploy/deploy.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import type { TabSeparatedFields } from '../../../scripts/lib/hosts/script-call.ts'
import { releaseHosts } from '../../../scripts/lib/procedures/release.ts'
import { defaultDeployOptions, type DeployRequest } from '../../../scripts/lib/engine/request.ts'
import { recoverFromKilledDeployment } from '../../../scripts/lib/engine/after-failure/killed-run.ts'
import { fenceOutOlderRuns } from '../../../scripts/lib/hosts/lease/lease.ts'
import { rebuildDeployedState } from '../../../scripts/lib/hosts/state/deployed-rendering.ts'
import { inspectHost } from '../../../scripts/lib/hosts/state/inspect.ts'
import type { HostFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { FailureError, nothingChangedMessage } from '../../../scripts/lib/failure.ts'
import type { FailureCode } from '../../../scripts/lib/failure-codes.ts'
import { cachedFakeSecrets } from '../../quick-secrets.ts'
import { renderInitLab } from '../../deployment/labs/new-lab.ts'
import { renderSmallLab, webRenderer } from '../../deployment/labs/small-lab.ts'
import {
  encodeBase64Text,
  refusalReply,
  createScriptedHosts,
  type ReplyScript,
} from '../../deployment/scripted-hosts.ts'
import { withInspectedHosts } from '../../../scripts/lib/procedures/inspected-hosts.ts'
import { outdatedCheckout } from '../../tools/fake-checkout.ts'

const target = renderSmallLab({ body: 'one' })
const holder = { owner: 'test', run: 'by hand', token: 'token', seconds: 60 }
const pendingTimer = [['pending', '30'], ...refusalReply('a timer may fire')]

/**
 * Asserts that a deployment stops for this reason without staging anything. `said` returns each host's inspection
 * output.
 */
async function assertStops(
  said: (host: string, hasLease: boolean) => readonly TabSeparatedFields[],
  [code, data, exit]: readonly [FailureCode, readonly string[], number],
  more: Partial<DeployRequest> = {},
): Promise<void> {
  const { connect, clock, report, verbs } = createScriptedHosts({
    inspect: ({ host }) => said(host, verbs.includes('lease')),
    show: refusalReply('no room'),
    look: ({ input }) => input.map(([, path = '']) => ['path', path, 'absent']),
  })
  const request = {
    target,
    renderers: [webRenderer],
    secrets: cachedFakeSecrets(),
    commit: null,
    apply: true,
    deployLast: [],
  }
  const outcome = await runDeployment({
    ...defaultDeployOptions,
    ...holder,
    ...request,
    connect,
    clock,
    report,
    ...more,
  })
  assertFailure(outcome.failure, code, data)
  assert.is(outcome.exit, exit)
  assert.not.ok(verbs.includes('open'))
}

test('a deployment is refused while a network change from the web interface is pending', () =>
  assertStops(() => [['interfaces-new']], ['network-change-pending', ['n1', '/etc/network/interfaces.new'], 4]))

test('a deployment is refused if a disk is full', () =>
  assertStops(() => [['free', '12']], ['host-disk-full', ['n1', '12 KiB', '/var/lib/quorate'], 4]))

test('a replacement is refused by any full disk, even in a dry run', () =>
  assertStops((host) => (host === 'n1' ? [['free', '12']] : []), ['host-disk-full', ['n1'], 4], {
    apply: false,
    outerCommand: 'replace',
  }))

test('a deployment is refused while an update of an earlier run is running', () =>
  assertStops(() => [['task-running']], ['host-busy', ['n1'], 5]))

test('a deployment waits for the update of a killed run, and then looks at the hosts again', () => {
  let inspections = 0
  const said = (host: string, hasLease: boolean) =>
    host === 'n1' && hasLease ? [(inspections += 1) < 4 ? ['task-running'] : ['interfaces-new']] : []
  return assertStops(said, ['network-change-pending', ['n1'], 4])
})

test('an interruption ends the wait for the update of a killed run', () => {
  const controller = new AbortController()
  const report = ({ kind }: DeployEvent) => {
    if (kind === 'lease') controller.abort()
  }
  return assertStops(() => [['task-running']], ['run-interrupted', [], 4], {
    report,
    interruption: controller.signal,
  })
})

test('an interruption ends the wait for a host that a killed run has made unreachable', () => {
  const said = (host: string) => {
    if (host !== 'n1') return [['lease', '50', encodeBase64Text('somebody'), encodeBase64Text('by hand')]]
    throw new FailureError({ code: 'host-unreachable', what: 'down', where: host, now: '-', next: '-' }, 4)
  }
  return assertStops(said, ['run-interrupted', [], 4], { interruption: AbortSignal.abort() })
})

test('a deployment is refused if a newer commit was deployed just before it got the lease', () =>
  assertStops(
    (_host, hasLease) => (hasLease ? [['deployed', JSON.stringify({ commit: 'b'.repeat(40) })]] : []),
    ['hosts-ahead', ['n1, n2, n3', 'bbbbbbb'], 4],
    { checkout: outdatedCheckout },
  ))

/** n2 was reinstalled, and the others still list it. */
const reinstalled = (host: string) => [
  host === 'n2'
    ? ['pve', 'mounted', '-', '-', '-', '-', 'none']
    : ['pve', 'mounted', 'c'.repeat(64), 'n1,n2,n3', '-', '-', 'none'],
]
const cluster = { target: await renderInitLab(['n1', 'n2', 'n3']), renderers }
const needsReplace = ['node-needs-replace', ['n1, n3', 'n2'], 4] as const

test('a plan is refused if a reinstalled node is still listed in the cluster', () =>
  assertStops(reinstalled, needsReplace, { ...cluster, apply: false }))

test('a deployment is refused if a node turns out to be reinstalled once the lease is held', () =>
  assertStops((host, hasLease) => (hasLease ? reinstalled(host) : [['fence', host.slice(1)]]), needsReplace, cluster))

test('--only is refused for a host that is not in the lab', () =>
  assertStops(() => [], ['unknown-host', ['"n9"'], 2], { only: ['n9'], apply: false }))

test('--only is refused if it leaves out nodes that have to join the cluster', () =>
  assertStops(() => [...reinstalled('n2'), ['ha', 'none']], ['node-excluded', ['n2, n3'], 2], {
    ...cluster,
    only: ['n1'],
    apply: false,
  }))

test('a plan is refused if a host refuses to show a file that quorate does not manage', () =>
  assertStops(
    () => [['path', '/etc/web/web.conf', 'a'.repeat(64), '0644', 'root:root']],
    ['host-refused', ['no room'], 4],
    {
      apply: false,
    },
  ))

test('a host that belongs to another lab is refused', () => {
  const facts = ['n1', 'n2'].map((host) => {
    return { host, manifest: { ...target.hosts[host], lab: host === 'n2' ? 'other' : 'small' } } as HostFacts
  })
  return assertRefused(() => rebuildDeployedState('small', facts), 'foreign-manifest', ['n2', '"other"'])
})

test('a run ends if a host refuses to raise its fence', () => {
  const { session } = createScriptedHosts({
    fence: [['refused', 'fenced', encodeBase64Text('another run has taken over')]],
  })
  return assertRefused(fenceOutOlderRuns(session, 'n1', 1, holder), 'lease-lost', ['n1'], 5)
})

test('a prepared step is neither confirmed nor rolled back without the host that decides it', async () => {
  const hosts = createScriptedHosts({ inspect: [['generation', 'g1', 'prepared', '0']] })
  const facts = await inspectHost('n1', hosts.session)
  await assertRefused(recoverFromKilledDeployment(hosts, [facts]), 'step-undecidable')
  assert.equal(hosts.verbs, ['inspect'])
})

const procedure = { ...holder, target, command: 'upkeep', apply: true, without: [], report: () => {} } as const
const maintenance = (script: ReplyScript) =>
  withInspectedHosts(createScriptedHosts(script), procedure, () => assert.unreachable('the work began') as never)

test('a run is refused if the holder of the lock renews or releases it, and starts if the lock expires', async () => {
  const lockWith = (readSecondsLeft: (elapsed: number) => number) => {
    const hosts = createScriptedHosts({
      lease() {
        const left = readSecondsLeft(Math.floor((hosts.clock.now() - start) / 1000))
        const held = ['held', String(left), encodeBase64Text('somebody'), encodeBase64Text('by hand')]
        return left > 0 ? [held, ...refusalReply('held')] : [['fence', '1']]
      },
    })
    const start = hosts.clock.now()
    return withInspectedHosts(hosts, procedure, () => Promise.resolve('started'))
  }
  await assertRefused(
    lockWith((elapsed) => 60 - (elapsed % 20)),
    'lease-held',
    ['somebody is deploying'],
    5,
  )
  await assertRefused(
    lockWith((elapsed) => (elapsed < 10 ? 60 - elapsed : 0)),
    'lease-held',
    ['just released'],
    5,
  )
  assert.is(await lockWith((elapsed) => 60 - elapsed), 'started')
})

test('maintenance does not start while a rollback timer is pending', () =>
  assertRefused(maintenance({ lease: pendingTimer }), 'step-pending', ['n1']))

test('maintenance does not start on a host with an unfinished step', () =>
  assertRefused(maintenance({ inspect: [['generation', 'g1', 'armed', '0']] }), 'step-pending', ['n1']))

function released(
  script: ReplyScript,
  connect = createScriptedHosts({ inspect: [['fence', '1']], ...script }).connect,
) {
  return releaseHosts({ ...holder, rendering: target, hosts: ['n1'], apply: true, connect })
}

test('a host is not released while a rollback timer is pending', () =>
  assertRefused(released({ release: [['state']], lease: pendingTimer }), 'step-pending', ['n1'], 5))

test('a host that refuses to list its state is not reported as empty', () =>
  assertRefused(released({ release: refusalReply('no room') }), 'host-refused', ['n1', 'no room']))

test('a host that does not answer is not released', async () => {
  const down = new FailureError({ code: 'host-unreachable', what: 'timed out', where: 'n1', now: '-', next: '-' }, 4)
  const { failure } = await expectFailure(released({}, () => Promise.reject(down)))
  assert.equal([failure.code, failure.what, failure.now], ['host-unreachable', 'timed out', nothingChangedMessage])
})

test.run()
