/** Waits for what a killed run has set in motion, because the next run may start only seconds after the kill. */
import pLimit from 'p-limit'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { refused, FailureError, nothingChangedMessage } from '../../failure.ts'
import type { DeployLeaseHolder } from '../../hosts/client/lease.ts'
import { pollUntil } from '../../hosts/poll-until.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import { inspectHost } from '../../hosts/state/inspect.ts'
import { maxConcurrentHosts } from '../../hosts/state/survey.ts'
import { createRenewalDetector, takeDeployLeaseOnceExpired, type WaitingRun } from '../../hosts/lease/wait-for-lease.ts'
import type { DeploymentRun } from '../run.ts'
import { findStopReason, refuseIfStopped } from '../../hosts/stop.ts'

/** Enough for a guest to reboot, and for a host to roll back a step that has locked quorate out. */
const maxUnreachableSeconds = 180
const maxTaskSeconds = 1800
const pollMs = 5000

/** Takes the lease once that of a killed run has expired, and its rollback timers have fired. */
export async function takeLeaseAfterKilledRun(
  run: WaitingRun,
  nodes: readonly string[],
  holder: DeployLeaseHolder,
): Promise<{ readonly hosts: readonly string[]; readonly fence: number }> {
  const { clock, report } = run
  for (;;) {
    refuseIfStopped(run, 'lock', nothingChangedMessage)
    const result = await takeDeployLeaseOnceExpired(run, nodes, holder)
    if (result.kind === 'held') return result
    const awaited = `the rollback timer that a killed run left on ${result.host}`
    report({ kind: 'waiting', detail: `waiting up to ${result.seconds} s for ${awaited}` })
    await pollUntil(clock, {
      awaited,
      poll: () => Promise.resolve(findStopReason(run)),
      isDone: (reason) => reason !== null,
      deadline: clock.now() + (result.seconds + 3) * 1000,
      pauseMs: 1000,
    })
  }
}

/**
 * Repeats `inspect` while a host is unreachable, if the other hosts show that a run may have been killed in the middle
 * of a step. That step may be rebooting the host, or may have cut it off until the rollback.
 */
export async function inspectAfterKilledRun(run: DeploymentRun, inspect: () => Promise<LabFacts>): Promise<LabFacts> {
  const { clock, progress, session } = run
  const isRenewed = createRenewalDetector(clock)
  let deadline: number | undefined
  for (;;) {
    const askedAt = clock.now()
    try {
      return await inspect()
    } catch (error) {
      const facts = [...progress.facts.values()]
      const isUnreachable = error instanceof FailureError && error.failure.code === 'host-unreachable'
      if (run.apply && isUnreachable && deadline === undefined && facts.some(hasRunInProgress)) {
        const seconds = maxUnreachableSeconds * timeoutFactor(session)
        deadline = clock.now() + seconds * 1000
        run.report({
          kind: 'waiting',
          detail: `an earlier run is unfinished; waiting up to ${seconds} s for all hosts to answer`,
        })
      }
      const isHolderAlive = facts.some(
        ({ host, lease }) => lease !== null && isRenewed(host, lease.leftSeconds, askedAt),
      )
      if (!isUnreachable || isHolderAlive || clock.now() >= (deadline ?? -Infinity)) throw error
    }
    refuseIfStopped(run, 'inspection', nothingChangedMessage)
    await clock.sleep(pollMs)
  }
}

/**
 * Waits until the rollbacks that the timers have started are over, and `hosts` answer again, because a rollback can
 * reboot a guest. Reports no failure, because the inspection that follows does.
 */
export async function waitForRollbacksOfKilledRun(run: DeploymentRun, hosts: readonly string[]): Promise<void> {
  const { session, clock, progress } = run
  if (![...progress.facts.values()].some(hasRunInProgress)) return
  const limit = pLimit(maxConcurrentHosts)
  const isSettled = async (host: string) => {
    session.reconnect(host)
    try {
      return !isRollingBack(await inspectHost(host, session))
    } catch (error) {
      if (!(error instanceof FailureError)) throw error
      return false
    }
  }
  await pollUntil(clock, {
    awaited: 'the hosts to finish the rollback of a killed run',
    poll: () => mapConcurrently(hosts, (host) => limit(isSettled, host)),
    isDone: (settled) => settled.every(Boolean) || findStopReason(run) !== null,
    deadline: clock.now() + maxUnreachableSeconds * 1000 * timeoutFactor(session),
    pauseMs: pollMs,
  })
}

function hasRunInProgress(facts: HostFacts): boolean {
  return facts.lease !== null || facts.generations.some(({ state }) => state === 'armed') || isRollingBack(facts)
}

function isRollingBack({ generations }: HostFacts): boolean {
  return generations.some(({ state, rollbackFailure }) => state === 'reverting' && rollbackFailure === undefined)
}

/**
 * An update, migration or backup that a killed run has started may restart a daemon at any moment. Returns whether
 * there was one. Throws a FailureError (exit 5) if it does not end in time.
 */
export async function waitForTasksOfKilledRun(
  run: WaitingRun,
  facts: LabFacts,
  keepLease: () => Promise<void>,
): Promise<boolean> {
  const { session, clock } = run
  const hosts = [...facts.values()].filter(({ isBusy }) => isBusy).map(({ host }) => host)
  if (hosts.length === 0) return false
  const task = 'an update, migration or backup from an earlier run'
  const busy = await pollUntil(clock, {
    awaited: `${task} to finish on ${hosts.join(', ')}`,
    poll: async () => (await mapConcurrently(hosts, (host) => inspectHost(host, session))).find(({ isBusy }) => isBusy),
    isDone: (found) => found === undefined,
    deadline: clock.now() + maxTaskSeconds * 1000 * timeoutFactor(session),
    pauseMs: pollMs,
    async beforePause() {
      refuseIfStopped(run, hosts.join(', '), nothingChangedMessage)
      await keepLease()
    },
  })
  if (busy === undefined) return true
  const { host } = busy
  const what = `${task} is still running on ${host}`
  const next = `deploy again when it has finished; /var/lib/quorate/task/log on ${host} shows its progress`
  throw refused('host-busy', host, { what, next, exit: 5 })
}
