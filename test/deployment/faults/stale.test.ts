/** A deployer that pauses, and resumes after another run has taken over, must not write anything. */
import { readdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import type { SshHostConnector } from '../../../scripts/lib/ssh/remote.ts'
import { interceptMessages } from '../intercept-messages.ts'
import { deployWithDisturbance } from './disturbance.ts'
import { differingPaths, findLeftovers, fullInventory, pendingTimers } from '../host-inventory.ts'
import { renderSmallLab } from '../labs/small-lab.ts'
import {
  watchedHosts,
  testLeaseSeconds,
  otherLabVersion,
  watchedLabVersions,
  startWatchedLab,
  type WatchedLabVersion,
  type WatchedLab,
} from '../labs/watched-lab.ts'
import { sampleCases } from '../../tools/cases.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const test = suite<{ lab: WatchedLab }>('a stale deployer')

test.before(async (context) => {
  context.lab = await startWatchedLab(100)
})
test.after(async ({ lab }) => {
  await lab.close()
})

interface Situation {
  /** The deployer pauses before this message. */
  readonly verb: string
  /** Puts the hosts into a state in which a run sends this message. */
  readonly prepare?: (lab: WatchedLab, now: WatchedLabVersion) => Promise<void>
  /** The rendering to deploy. Defaults to the other lab version. */
  readonly target?: (now: WatchedLabVersion) => LabRendering
}

const ordinary = ['fence', 'open', 'put', 'stage', 'arm', 'activate', 'confirm', 'lease renew', 'prune', 'lease drop']
const situations: readonly Situation[] = [
  ...ordinary.map((verb) => ({ verb })),
  { verb: 'revert', target: (now) => renderWithProbe(otherLabVersion(now), 'missing.service') },
  { verb: 'record', target: (now) => renderWithProbe(now, 'web') },
  { verb: 'discard', prepare: leaveOpen },
  { verb: 'settle', prepare: leaveUnsettled },
]

// host-script/host.test.ts checks that a host refuses each of these messages.
for (const { verb, prepare, target = renderOtherVersion } of sampleCases(situations, 2)) {
  test(`a deployer that resumes at "${verb}" after a takeover writes nothing, and the new run succeeds`, async ({
    lab,
  }) => {
    const { bench, clock } = lab
    const now = lab.versionOf('n1') as WatchedLabVersion
    await prepare?.(lab, now)
    const stale = pauseAtVerb(bench.connect, verb)
    // The bench's usual second run would meet the successor's lease.
    const woken = bench.deployOnce(target(now), { connect: stale.connect, clock, leaseSeconds: testLeaseSeconds })
    await stale.waitUntilPaused(woken)
    await waitForLeaseExpiry(lab)
    const successor = pauseAtVerb(bench.connect, 'look')
    const side = otherLabVersion(lab.versionOf('n1') as WatchedLabVersion)
    const taken = bench.deploy(watchedLabVersions[side], {
      connect: successor.connect,
      clock,
      leaseSeconds: testLeaseSeconds,
    })
    await Promise.race([successor.stopped, taken])
    const before = snapshotHosts(lab)
    stale.wake()
    const { exit } = await woken
    const written = differingPaths(before, snapshotHosts(lab))
    successor.wake()
    const outcome = await taken
    assert.equal(written, [])
    // If only the lease remained to be released, the run had already succeeded.
    assert.is(exit === 0, verb === 'lease drop', `exit ${exit}`)
    assert.is(outcome.exit, 0, JSON.stringify(outcome.failure))
    for (const host of watchedHosts) {
      assert.equal([lab.versionOf(host), ...findLeftovers(bench.lab.folder(host))], [side])
    }
  })
}

function renderOtherVersion(now: WatchedLabVersion): LabRendering {
  return watchedLabVersions[otherLabVersion(now)]
}

test('a deployer that resumes between two lease requests does not displace the run that has taken over', async ({
  lab,
}) => {
  const { bench, clock } = lab
  // Simulates an earlier run that only reached n3, which leaves n3 with the highest fencing number.
  writeFileSync(join(bench.lab.folder('n3'), 'var/lib/quorate/fence'), '900 t\n')
  const stale = pauseAtVerb(bench.connect, 'lease take', 'n3')
  const side = otherLabVersion(lab.versionOf('n1') as WatchedLabVersion)
  const woken = bench.deploy(watchedLabVersions[side], {
    connect: stale.connect,
    clock,
    leaseSeconds: testLeaseSeconds,
  })
  await stale.waitUntilPaused(woken)
  await waitForLeaseExpiry(lab)
  const away: SshHostConnector = (host, way) => (host === 'n3' ? Promise.reject(lost) : bench.connect(host, way))
  const successor = pauseAtVerb(away, 'look')
  const without = { without: ['n3'], acceptOutage: ['web'] }
  const taken = bench.deploy(watchedLabVersions[side], {
    connect: successor.connect,
    clock,
    leaseSeconds: testLeaseSeconds,
    ...without,
  })
  await Promise.race([successor.stopped, taken])
  stale.wake()
  const { exit } = await woken
  successor.wake()
  await expectSuccess(taken)
  assert.is(exit, 5)
  assert.is((await bench.deploy(watchedLabVersions[side])).exit, 0)
})

const lost = new FailureError({ code: 'host-unreachable', what: 'away', where: 'n3', now: '-', next: '-' }, 4)

/** The complete state of the hosts, including the timestamp of every file. */
function snapshotHosts({ bench: { lab } }: WatchedLab) {
  return new Map(
    watchedHosts.flatMap((host) =>
      [...fullInventory(lab.folder(host))].map(([path, is]) => [`${host}:${path}`, is] as const),
    ),
  )
}

/**
 * Wraps a deployer's connections. From the first message with this verb (to `host`, or to any host), nothing is sent
 * until the deployer is woken.
 */
function pauseAtVerb(connect: SshHostConnector, verb: string, host: string | null = null) {
  let isStopped = false
  const { promise: stopped, resolve: stop } = Promise.withResolvers<void>()
  const { promise: awake, resolve: wake } = Promise.withResolvers<void>()
  return {
    stopped,
    wake,
    /** Fails if the run ends without sending the message. */
    async waitUntilPaused(run: Promise<DeployOutcome>): Promise<void> {
      const outcome = await Promise.race([stopped, run])
      assert.ok(outcome === undefined, `the run ended before "${verb}": ${outcome?.failure?.what}`)
    },
    connect: interceptMessages(connect, async (message, send) => {
      if (message.verb === verb && (host === null || message.host === host)) isStopped = true
      if (isStopped) {
        stop()
        await awake
      }
      return send()
    }),
  }
}

async function waitForLeaseExpiry({ bench: { lab } }: WatchedLab): Promise<void> {
  await lab.clock.sleep((testLeaseSeconds + 1) * 1000)
  while (watchedHosts.some((host) => pendingTimers(lab.folder(host)).length > 0)) await lab.clock.sleep(5000)
}

/** The files of this lab version, with a different probe in the manifest. */
function renderWithProbe(side: WatchedLabVersion, asks: string): LabRendering {
  return renderSmallLab({ body: side, tells: 'restart', more: side === 'two', asks })
}

async function leaveOpen(lab: WatchedLab, now: WatchedLabVersion): Promise<void> {
  const at = { host: 'n1', verb: 'put', nth: 1 }
  await deployWithDisturbance(
    lab,
    { kind: 'fault', fault: 'killed', when: 'before', at },
    watchedLabVersions[otherLabVersion(now)],
  )
  await waitForLeaseExpiry(lab)
}

/** Simulates a power cut after the confirmation but before its result is recorded. */
function leaveUnsettled({ bench: { lab } }: WatchedLab): Promise<void> {
  const folder = join(lab.folder('n1'), 'var/lib/quorate/generations')
  const last = join(folder, readdirSync(folder).toSorted().at(-1) ?? '')
  renameSync(join(last, 'done'), join(last, 'confirmed'))
  return Promise.resolve()
}

test.run()
