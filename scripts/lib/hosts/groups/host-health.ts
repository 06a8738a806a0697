/**
 * Builds the health checks for a single host that a step changes: the changed service's own probes, and whether the
 * affected systemd units are stable.
 */
import type { HostAction, AgreementCheck, Probe } from '../../../../renderers/renderer.ts'
import { systemdUnitMinUptimeSeconds } from '../../rollout/duration.ts'
import type { ReloadedUnit } from '../../rollout/rollout.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { nullForFailure } from '../../failure.ts'
import { runBatchedCommands } from '../probe.ts'
import type { Session } from '../session.ts'
import { extractAgreedValue, type HealthCheckSpec } from './group-health.ts'

/**
 * Models the host as a group with one member. A unit that was started, restarted or reloaded must be up, and must not
 * restart for `systemdUnitMinUptimeSeconds`. `isFreshHost` means that nothing of the lab has run on the host yet. The unit
 * then only has to be up, because there is nothing to roll back to. Oneshot units are not monitored, and
 * those in `reloaded` only until their check passes. A unit that shows that it lacks its new records is not up.
 */
export function buildHostHealthCheckSpec(
  host: string,
  probes: readonly Probe[],
  actions: readonly HostAction[] = [],
  isFreshHost = false,
  reloaded: readonly ReloadedUnit[] = [],
): HealthCheckSpec {
  const units = startedOrReloadedUnits(actions)
  const up = [...probes]
  for (const unit of units)
    if (!isProbedAsActive(unit, probes)) up.push(unitNotFailedProbe(unit), unitNotExitedProbe(unit))
  for (const check of reloaded)
    if (check.isRecordsOnly === true && units.includes(check.unit)) up.push(loadedRecordsProbe(check.unit, check.run))
  const member = { id: host, host, votes: 0, needs: [], provides: [], up }
  const soakSeconds = isFreshHost || units.length === 0 ? 0 : systemdUnitMinUptimeSeconds
  const agree = isFreshHost ? [] : units.map(sameInvocationCheck)
  return {
    group: { id: host, kind: 'pool', minimum: 0, soakSeconds, members: [member], agree },
    members: [member],
    optionalProbes: reloaded.map(({ unit, ...check }) => ({ ...check, title: unit, exit: [0], withinSeconds: 0 })),
    // A oneshot unit has finished by the time systemctl returns (systemd.service(5)), and it did not fail.
    isFinished: (common, passed) =>
      agree.length > 0 &&
      units.every(
        (unit) => passed?.has(unit) === true || common.get(sameInvocationCheck(unit).title)?.includes('Type=oneshot'),
      ),
  }
}

/**
 * Makes a reload check count only for the process that runs now, before the step. A daemon that crashes on the reload,
 * and that systemd restarts, would pass it too.
 */
export async function bindReloadChecksToProcesses(session: Session, spec: HealthCheckSpec): Promise<HealthCheckSpec> {
  const { group, optionalProbes = [], isFinished } = spec
  if (optionalProbes.length === 0 || isFinished === undefined) return spec

  const units = optionalProbes.map(({ title }) => title)
  const results = await runBatchedCommands(group.id, session, units.map(systemctlShowCommand)).catch(nullForFailure)
  const isSameProcess = (unit: string, values: ReadonlyMap<string, string>) => {
    const check = sameInvocationCheck(unit)
    const before = results?.[units.indexOf(unit)]
    return before !== undefined && extractAgreedValue(check, before) === values.get(check.title)
  }
  return {
    ...spec,
    isFinished: (values, passed = new Set()) =>
      isFinished(values, new Set([...passed].filter((unit) => isSameProcess(unit, values)))),
  }
}

/** The time from a guest's start until it accepts SSH connections, on a busy node. */
const bootSeconds = { pct: 60, qm: 300 } as const

/**
 * A guest that a step has restarted must be reachable, and all its services must be up again. `deployed` is the guest's
 * current bundle, or null if nothing has been deployed to it yet.
 */
export function buildRestartedGuestHealthCheck(
  guest: string,
  tool: 'pct' | 'qm',
  deployed: HostConfigBundle | null,
): HealthCheckSpec {
  const reachableProbe = { title: `${guest} is reachable`, run: ['true'], exit: [0], withinSeconds: bootSeconds[tool] }
  return buildHostHealthCheckSpec(guest, [reachableProbe, ...(deployed?.parts.flatMap(({ probe }) => probe) ?? [])])
}

/** Removes what `buildHostHealthCheckSpec` has added for these units. The service's own probes stay. */
export function omitUnitChecks(spec: HealthCheckSpec, units: readonly string[]): HealthCheckSpec {
  if (units.length === 0) return spec
  const titles = [unitNotFailedProbe, unitNotExitedProbe, loadedRecordsProbe, sameInvocationCheck].flatMap((build) =>
    units.map((unit) => build(unit).title),
  )
  const isKept = ({ title }: { readonly title: string }) => !titles.includes(title)
  const members = spec.members.map((member) => ({ ...member, up: member.up.filter(isKept) }))
  return { ...spec, members, group: { ...spec.group, members, agree: spec.group.agree.filter(isKept) } }
}

/** Whether one of the service's own probes already requires the unit to be active, which is the stricter check. */
function isProbedAsActive(unit: string, probes: readonly Probe[]): boolean {
  return probes.some(
    ({ run, exit }) => run.join(' ') === `systemctl is-active ${unit}` && exit.every((code) => code === 0),
  )
}

function startedOrReloadedUnits(actions: readonly HostAction[]): readonly string[] {
  const starts = actions
    .filter((action) => 'unit' in action)
    .filter((action) => ['start', 'restart', 'reload'].includes(action.do))
  return unique(starts.map(({ unit }) => unit))
}

/**
 * Also rejects the state "activating". The start or restart has finished by now, so "activating" means that systemd is
 * waiting to restart a crashed unit.
 */
function unitNotFailedProbe(unit: string): Probe {
  return {
    title: `${unit} has not failed`,
    run: ['systemctl', 'is-failed', unit],
    // Since systemd 253, 4 means that the unit does not exist. sshd is reloaded even if the lab does not install it.
    exit: unit === 'ssh.service' ? [1, 4] : [1],
    stdout: '^(active|reloading|inactive)$',
    withinSeconds: 10,
  }
}

/**
 * A unit may be inactive only if it is a oneshot or its start condition is not met. The pattern accepts any property
 * order, because systemd chooses its own.
 */
function unitNotExitedProbe(unit: string): Probe {
  return {
    title: `${unit} has not exited`,
    run: systemctlShowCommand(unit),
    exit: [0],
    stdout: '^ActiveState=(?!inactive$)|(?=[^]*^ActiveState=inactive$)(?=[^]*^(ConditionResult=no|Type=oneshot)$)',
    quote: '^(?:ActiveState|Type)=.*',
    withinSeconds: 10,
  }
}

/** With exit code 2, or without its program, the command cannot tell, and the soak decides. */
function loadedRecordsProbe(unit: string, run: readonly string[] = []): Probe {
  return { title: `${unit} has loaded the new records`, run, exit: [0, 2, 126, 127], withinSeconds: 10 }
}

/** Any restart, automatic or manual, changes the invocation ID. */
function sameInvocationCheck(unit: string): AgreementCheck {
  return {
    title: `the invocation of ${unit}`,
    run: systemctlShowCommand(unit),
    pick: '^(?:InvocationID|Type)=.*$',
    across: 'same',
  }
}

function systemctlShowCommand(unit: string): readonly string[] {
  return ['systemctl', 'show', '--property=ActiveState,ConditionResult,InvocationID,Type', unit]
}
