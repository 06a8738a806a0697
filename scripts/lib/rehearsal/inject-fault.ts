/** Injects faults into a rehearsal environment and repairs them. */
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Group } from '../../../renderers/renderer.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import {
  isSystemdUnitFault,
  type RehearsalFault,
  type NetworkLinkFaultName,
  type SystemdUnitFaultName,
} from './fault.ts'
import type { RehearsalEnvironment } from './twin.ts'
import { rehearsalHealthTimeoutMs, type RehearsalContext } from './rehearsal-context.ts'
import { waitForTwinHealth } from './sampling/group-health.ts'
import type { RehearsalMachine } from './machines/machine.ts'
import { listLoadedUnits } from './shorten-soaks.ts'

/** How long a killed node stays off while the other hosts are monitored. */
const downtimeMs = 12_000

/** A fault with the host, time and unit that it hit. */
export interface InjectedFault {
  readonly fault: RehearsalFault
  readonly host: string
  /** Milliseconds since the epoch. */
  readonly at: number
  /** The unit that the step starts, reloads or restarts on the host. Null if there is none. */
  readonly unit: string | null
}

export async function injectRehearsalFault(
  twin: RehearsalEnvironment,
  { fault: { name, step, ends }, host, unit }: InjectedFault,
  killDeployer: () => void,
): Promise<void> {
  switch (name) {
    case 'config-refused':
    case 'unit-dies':
      if (unit === null) throw new Error(`step ${step} does not restart any unit on ${host}`)
      return await installSystemdUnitFault(twin.machine(host), name, unit)
    case 'deployer-killed':
      return killDeployer()
    case 'node-killed':
      return await twin.powerOff(host)
    case 'node-rebooted':
      await twin.powerOff(host)
      return await twin.powerOn(host)
    case 'node-frozen':
      return await twin.machine(host).freeze()
    case 'wan-cut':
      return await twin.setUplinks(host, 'down')
    case 'line-cut':
    case 'line-flapping':
    case 'line-refused':
      if (ends === undefined) throw new Error(`${name} has no link to act on`)
      return await injectNetworkLinkFault(twin, name, ends)
    case 'disk-full':
      await twin.machine(host).exec(['sh', '-c', 'dd if=/dev/zero of=/var/tmp/filler bs=1M 2>/dev/null; sync; true'])
  }
}

export async function repairInjectedFault(
  twin: RehearsalEnvironment,
  { fault: { name }, host, unit }: InjectedFault,
  resume: (host: string) => void,
): Promise<void> {
  if (isSystemdUnitFault(name) && unit !== null) await removeSystemdUnitFault(twin.machine(host), unit)
  if (name === 'node-killed') await twin.powerOn(host, resume)
  if (name === 'node-rebooted') for (const rebooted of twin.nodeWithGuests(host)) resume(rebooted)
  if (name === 'node-frozen') await twin.machine(host).thaw()
  if (name === 'wan-cut') await twin.setUplinks(host, 'up')
  if (name === 'disk-full') await rm(join(twin.machine(host).root, 'var/tmp/filler'), { force: true })
}

/** Waits until no machine has an armed rollback timer or a rollback in progress, for about three minutes at most. */
export async function waitForRollbackTimers(twin: RehearsalEnvironment): Promise<void> {
  for (let attempt = 0; attempt < 180; attempt += 1) {
    const pending = await Promise.all(twin.names.map((name) => hasPendingRollback(twin.machine(name))))
    if (!pending.includes(true)) return
    await sleep(1000)
  }
}

async function hasPendingRollback({ root }: RehearsalMachine): Promise<boolean> {
  const list = (name: string) => readdir(join(root, 'var/lib/quorate/generations', name)).catch(() => [])
  const files = await Promise.all((await list('')).map(list))
  return files.flat().some((file) => file === 'armed' || file === 'reverting')
}

export interface PowerLossResult {
  readonly host: string
  /**
   * `at` is the time of the kill, and `until` the time of recovery or of giving up. Both are milliseconds since the
   * epoch.
   */
  readonly at: number
  readonly until: number
  /** Time from power-on until everything was healthy. Null if it never recovered. */
  readonly recoverySeconds: number | null
}

/**
 * Kills and restarts the active node, or the first node if none is active. With `eachNode`, continues with the other
 * nodes as long as the lab recovers each time.
 */
export async function testPowerLossNodeByNode(
  { twin, groups, nodes, reportStage }: RehearsalContext,
  resume: (host: string) => void,
  eachNode: boolean,
): Promise<readonly PowerLossResult[]> {
  const first = (await findFailoverMasterNode(twin, groups, nodes)) ?? nodes[0] ?? ''
  const results: PowerLossResult[] = []
  for (const host of eachNode ? unique([first, ...nodes]) : [first]) {
    reportStage(`killing ${host}`)
    const at = Date.now()
    await twin.powerOff(host)
    await sleep(downtimeMs)
    reportStage(`powering ${host} on again`)
    const poweredOnAt = performance.now()
    await twin.powerOn(host, resume)
    const healthProblem = await waitForTwinHealth(groups, twin.machine, rehearsalHealthTimeoutMs)
    const recoverySeconds = healthProblem === null ? Math.round((performance.now() - poweredOnAt) / 100) / 10 : null
    results.push({ host, at, until: Date.now(), recoverySeconds })
    if (recoverySeconds === null) break
  }
  return results
}

/**
 * Returns the first of `nodes` that owns an exclusive resource of its group, such as a virtual IP. Guests that own one
 * are ignored.
 */
export async function findFailoverMasterNode(
  twin: Pick<RehearsalEnvironment, 'machine'>,
  groups: readonly Pick<Group, 'agree' | 'members'>[],
  nodes: readonly string[],
): Promise<string | null> {
  for (const { agree, members } of groups) {
    for (const { across, run: argv, pick } of agree) {
      if (across !== 'one') continue
      for (const { host } of members.filter((member) => nodes.includes(member.host))) {
        const { stdout } = await twin.machine(host).exec(argv)
        if (new RegExp(pick, 'm').test(stdout)) return host
      }
    }
  }
  return null
}

/** How long the link stays broken. This is longer than a node can run without quorum before HA resets it. */
const outageMs = 120_000
/** How long a flapping link stays down, and then up, in each cycle. */
const flapMs = 20_000

/**
 * Breaks the link between the two nodes in `ends` while both still reach all other hosts, as can happen between two
 * providers. Restores it before returning.
 */
export async function injectNetworkLinkFault(
  twin: Pick<RehearsalEnvironment, 'setLinkState'>,
  name: NetworkLinkFaultName,
  ends: readonly [string, string],
) {
  const state = name === 'line-refused' ? 'refused' : 'silent'
  const periodMs = name === 'line-flapping' ? flapMs : outageMs
  for (let elapsedMs = 0; elapsedMs < outageMs; elapsedMs += 2 * periodMs) {
    if (elapsedMs > 0) await sleep(periodMs)
    await twin.setLinkState(ends, 'up', state)
    await sleep(periodMs)
    await twin.setLinkState(ends, state, 'up')
  }
}

/** How long an installed unit fault may take to trigger after the rollout has ended. */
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
  const writes = rollout?.waves.flat().find(({ id }) => id === step)?.writes
  return listLoadedUnits(writes?.find((write) => write.host === host)?.acts ?? []).at(-1) ?? null
}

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

/** Prepares the unit to fail during an otherwise correct step. Throws if a command on the machine fails. */
async function installSystemdUnitFault(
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
async function removeSystemdUnitFault(machine: RehearsalMachine, unit: string): Promise<void> {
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
