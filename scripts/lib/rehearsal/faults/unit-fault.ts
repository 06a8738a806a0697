/**
 * Makes a unit fail during an otherwise correct rollout. The fault is installed before the step acts on the unit, and
 * removed afterwards.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Rollout } from '../../rollout/rollout.ts'
import type { RehearsalMachine } from '../machines/machine.ts'

export type SystemdUnitFaultName = 'config-refused' | 'unit-dies'

/** How long an installed fault may take to trigger after the rollout has ended. */
const triggerTimeoutMs = 15_000

const folder = '/run/quorate-fault'
const triggeredMarker = `${folder}/came`
const timer = 'quorate-fault'

/**
 * The fault triggers only while a step's rollback timer is armed, so the daemon accepts its configuration before the
 * step and after the rollback.
 */
const onlyWhileArmed = 'set -- /var/lib/quorate/generations/*/armed\n[ -e "$1" ] || exit 0\n'

/** Returns the last unit that a step starts, reloads or restarts on a host, or null if there is none. */
export function findSystemdUnitToInjectFault(rollout: Rollout | null, step: number, host: string): string | null {
  const write = rollout?.waves
    .flat()
    .find(({ id }) => id === step)
    ?.writes.find((candidate) => candidate.host === host)
  const units = (write?.acts ?? []).flatMap((action) =>
    'unit' in action && loadingActions.includes(action.do) ? [action.unit] : [],
  )
  return units.at(-1) ?? null
}

const loadingActions: readonly string[] = ['start', 'reload', 'restart']

/** Returns the systemd drop-in and the scripts that it calls, keyed by path. */
export function systemdFaultInjectionFiles(name: SystemdUnitFaultName, unit: string): Readonly<Record<string, string>> {
  const dropIn = dropInPath(unit)
  const call = `+/bin/sh ${folder}/${name}`
  if (name === 'config-refused') {
    return {
      [dropIn]: `[Service]\nExecStartPre=${call}\nExecReload=${call}\n`,
      [`${folder}/${name}`]: `${onlyWhileArmed}: >${triggeredMarker}\necho 'this configuration is refused' >&2\nexit 1\n`,
    }
  }
  const later = `systemd-run --quiet --collect --unit=${timer} --on-active=10 --timer-property=AccuracySec=100ms`
  return {
    [dropIn]: `[Service]\nRestart=no\nExecStartPost=${call}\nExecReload=${call}\n`,
    [`${folder}/${name}`]: `${onlyWhileArmed}systemctl is-active --quiet ${timer}.timer || exec ${later} /bin/sh ${folder}/kill\n`,
    [`${folder}/kill`]: `systemctl kill --kill-who=main --signal=SIGKILL '${unit}' && : >${triggeredMarker}\n`,
  }
}

/** Installs the fault without triggering it. Throws if a command on the machine fails. */
export async function installSystemdUnitFault(
  machine: RehearsalMachine,
  name: SystemdUnitFaultName,
  unit: string,
): Promise<void> {
  for (const [path, text] of Object.entries(systemdFaultInjectionFiles(name, unit))) {
    await execOrThrow(machine, ['sh', '-c', 'mkdir -p "${1%/*}" && cat >"$1"', 'sh', path], text)
  }
  await execOrThrow(machine, ['systemctl', 'daemon-reload'])
}

/** Waits until the fault has triggered, and throws on timeout. */
export async function waitForSystemdUnitFault(machine: RehearsalMachine, unit: string): Promise<void> {
  const deadline = performance.now() + triggerTimeoutMs
  while ((await machine.exec(['test', '-e', triggeredMarker])).exit !== 0) {
    if (performance.now() > deadline) throw new Error(`${unit} was not restarted, or has no main process`)
    await sleep(500)
  }
}

/** Returns the systemd state, such as "active", "failed" or "inactive". */
export async function queryUnitState(machine: RehearsalMachine, unit: string): Promise<string> {
  return (await machine.exec(['systemctl', 'is-active', unit])).stdout.trim()
}

/** Removes the fault and starts the unit if it has failed, as an administrator would. */
export async function removeSystemdUnitFault(machine: RehearsalMachine, unit: string): Promise<void> {
  await machine.exec(['systemctl', 'stop', `${timer}.timer`])
  await execOrThrow(machine, ['rm', '-rf', dropInPath(unit), folder])
  await execOrThrow(machine, ['systemctl', 'daemon-reload'])
  if ((await queryUnitState(machine, unit)) !== 'failed') return
  await execOrThrow(machine, ['systemctl', 'reset-failed', unit])
  await execOrThrow(machine, ['systemctl', 'start', unit])
}

/** The name sorts after quorate's own drop-ins so that it overrides them. The file disappears at the next boot. */
function dropInPath(unit: string): string {
  return `/run/systemd/system/${unit}.d/zz-quorate-fault.conf`
}

async function execOrThrow(machine: RehearsalMachine, argv: readonly string[], input?: string): Promise<void> {
  const { exit, stderr } = await machine.exec(argv, input)
  if (exit !== 0) throw new Error(`${argv.slice(0, 3).join(' ')} exited with ${exit ?? 'a signal'}: ${stderr.trim()}`)
}
