/** Rearms HA after it was disarmed for a step, and verifies that it is armed. */
import { asFailure, failed, type FailureError } from '../../../failure.ts'
import { mapConcurrently } from '../../../map-concurrently.ts'
import type { HostFacts } from '../../../hosts/state/facts.ts'
import type { StepContext } from '../context.ts'
import { completeHaRearm, requestHaArm } from '../../../hosts/client/proxmox-ha.ts'
import { timeoutFactor } from '../../../bundle/timeout-factors.ts'
import { pollUntil } from '../../../hosts/poll-until.ts'

/** The HA master reads its commands every 10 s (PVE/HA/CRM.pm). */
const rearmTimeoutSeconds = 60
/** After HA is seen armed, how long to wait for the other hosts, which only have to cancel their scheduled rearm. */
const cleanupTimeoutSeconds = 15
const pollIntervalMs = 2000
/** A request is repeated in case it was lost, but only after the master has had time to read it. */
const repeatRequestMs = 20_000

/**
 * Returns null if a host with quorum saw HA armed, and otherwise the reason for the failure. `step` is the name under
 * which `hosts` have scheduled the automatic rearm. A host whose rearm is still scheduled keeps trying on its own.
 */
export async function rearmHa(
  { session, clock }: StepContext,
  step: string,
  hosts: readonly string[],
): Promise<string | null> {
  if (hosts.length === 0) return null
  const startedAt = clock.now()
  const remaining = new Set(hosts)
  const faults = new Map<string, FailureError>()
  let armedAt: number | null = null
  let requestedAt = -Infinity
  const call = async (host: string, send: typeof requestHaArm): Promise<boolean> => {
    try {
      await send(session, host, step)
      faults.delete(host)
      return true
    } catch (error) {
      faults.set(host, asFailure(error))
      return false
    }
  }
  const factor = timeoutFactor(session, ...hosts)
  // Another run has taken over, and will rearm HA before anything else.
  const isFenced = (): boolean => [...faults.values()].some(({ exit }) => exit === 5)
  const isArmed = await pollUntil(clock, {
    awaited: 'HA to be rearmed',
    async poll() {
      if (armedAt === null && clock.now() >= requestedAt + repeatRequestMs) {
        if (!(await trySequentially(hosts, (host) => call(host, requestHaArm)))) return false
        requestedAt = clock.now()
      }
      await mapConcurrently([...remaining], async (host) => {
        if (!(await call(host, completeHaRearm))) return
        remaining.delete(host)
        armedAt ??= clock.now()
      })
      return armedAt !== null
    },
    isDone: (hasSeenArmed) => (hasSeenArmed ? remaining.size === 0 : isFenced()),
    deadline: () =>
      armedAt === null
        ? startedAt + rearmTimeoutSeconds * 1000 * factor
        : armedAt + cleanupTimeoutSeconds * 1000 * factor,
    pauseMs: clock.maxPollIntervalMs ?? pollIntervalMs,
  })
  return isArmed ? null : [...faults.values()].map(({ failure }) => failure.what).join('; ')
}

/** The failure that a run reports if it leaves HA disarmed. */
export function haStillDisarmedError(reason: string, hosts: readonly string[], seconds: number): FailureError {
  return failed('ha-left-disarmed', hosts.join(', '), {
    what: `HA was disarmed and could not be rearmed: ${reason}`,
    now: `while HA is disarmed, no guest is recovered and no node is fenced anywhere in the cluster; ${hosts.join(', ')} will rearm it automatically within ${seconds} s, retrying every 10 s until that succeeds`,
    next: 'check "ha-manager status"; if HA is not armed, run "ha-manager crm-command arm-ha" on a node that has quorum',
  })
}

/**
 * Rearms HA if a killed run left it disarmed, and returns whether that was the case. Throws a FailureError if it cannot
 * be armed.
 */
export async function rearmHaAfterKilledRun(context: StepContext, facts: readonly HostFacts[]): Promise<boolean> {
  const scheduled = facts.flatMap(({ host, rearm }) => (rearm === undefined ? [] : [{ host, ...rearm }]))
  for (const [step, stepEntries] of Map.groupBy(scheduled, (entry) => entry.step)) {
    const hosts = stepEntries.map(({ host }) => host)
    const reason = await rearmHa(context, step, hosts)
    if (reason !== null) {
      const seconds = Math.max(...stepEntries.map(({ leftSeconds }) => leftSeconds))
      throw haStillDisarmedError(reason, hosts, seconds)
    }
    const detail = `rearmed HA, which an earlier run had disarmed for its step ${step}`
    for (const host of hosts) context.report({ kind: 'recovered', host, detail })
  }
  return scheduled.length > 0
}

/** Tries the hosts in order, and returns whether one succeeded. */
async function trySequentially(
  hosts: readonly string[],
  attempt: (host: string) => Promise<boolean>,
): Promise<boolean> {
  for (const host of hosts) if (await attempt(host)) return true
  return false
}
