/** Injects faults into a rehearsal environment and repairs them. */
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Group } from '../../../../renderers/renderer.ts'
import { isSystemdUnitFault, type RehearsalFault } from './fault.ts'
import { injectNetworkLinkFault } from './link-fault.ts'
import type { RehearsalEnvironment } from '../twin.ts'
import { rehearsalHealthTimeoutMs, type RehearsalContext } from '../rehearsal-context.ts'
import { installSystemdUnitFault, removeSystemdUnitFault } from './unit-fault.ts'
import { waitForHealthyRehearsalGroups } from '../sampling/group-health.ts'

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
    const pending = await Promise.all(
      twin.names.map(async (name) => {
        const folder = join(twin.machine(name).root, 'var/lib/quorate/generations')
        const generations = await readdir(folder).catch(() => [])
        const states = await Promise.all(
          generations.map((generation) => readdir(join(folder, generation)).catch(() => [])),
        )
        return states.flat().some((file) => file === 'armed' || file === 'reverting')
      }),
    )
    if (!pending.includes(true)) return
    await sleep(1000)
  }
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
  context: RehearsalContext,
  resume: (host: string) => void,
  eachNode: boolean,
): Promise<readonly PowerLossResult[]> {
  const { twin, groups, nodes } = context
  const first = (await findFailoverMasterNode(twin, groups, nodes)) ?? nodes[0] ?? ''
  const killed: PowerLossResult[] = []
  for (const host of [first, ...(eachNode ? nodes.filter((node) => node !== first) : [])]) {
    killed.push(await killAndWatch(context, host, resume))
    if (killed.at(-1)?.recoverySeconds === null) break
  }
  return killed
}

/** Cuts the node's power, waits, powers it on and waits for recovery. */
async function killAndWatch(
  { twin, groups, reportStage }: RehearsalContext,
  host: string,
  resume: (host: string) => void,
): Promise<PowerLossResult> {
  reportStage(`killing ${host}`)
  const at = Date.now()
  await twin.powerOff(host)
  await sleep(downtimeMs)
  reportStage(`powering ${host} on again`)
  const poweredOnAt = performance.now()
  await twin.powerOn(host, resume)
  const healthProblem = await waitForHealthyRehearsalGroups(groups, twin.machine, rehearsalHealthTimeoutMs)
  const recoverySeconds = healthProblem === null ? Math.round((performance.now() - poweredOnAt) / 100) / 10 : null
  return { host, at, until: Date.now(), recoverySeconds }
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
