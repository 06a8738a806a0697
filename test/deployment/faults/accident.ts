/** Injects one accident, a failure or a manual edit, at a chosen moment of a step. */
import { spawnSync } from 'node:child_process'
import { appendFileSync, existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as wall } from 'node:timers/promises'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import type { SshHostConnector } from '../../../scripts/lib/ssh/remote.ts'
import type { Dice } from '../../rollout/simulator/dice.ts'
import type { MessageInterceptor } from '../intercept-messages.ts'
import { killableDeployer } from './disturbance.ts'
import { armTripwire } from './tripwire.ts'
import { testLeaseSeconds, type WatchedLab } from '../labs/watched-lab.ts'

/** The phases of a step, keyed by their host script verb. */
export const accidentPhases = {
  stage: 'staged',
  arm: 'armed',
  activate: 'put in place',
  probe: 'tested',
  confirm: 'confirmed',
  revert: 'taken back',
} as const
export type AccidentPhase = keyof typeof accidentPhases

export const accidentKinds = [
  'power cut',
  'out of memory',
  'deployer killed',
  'network cut',
  'disk full',
  'slow',
  'edit',
] as const
export type AccidentKind = (typeof accidentKinds)[number]

export interface Accident {
  readonly host: string
  readonly phase: AccidentPhase
  /** The accident happens before the n-th program of the phase, or after the last one if there are fewer. */
  readonly at: number
  readonly kind: AccidentKind
  /** Duration in milliseconds of simulated time, or of real time for the kind "slow". */
  readonly lasts: number
  /** The maximum file size in bytes while the disk is full. */
  readonly room: number
  readonly edit: { readonly path: string; readonly line: string; readonly isReplaced: boolean }
}

/** `programs` is the number of programs that the phase starts. */
export function randomAccident(
  dice: Dice,
  hosts: readonly string[],
  phase: AccidentPhase,
  programs: number,
  line: string,
  allowedKinds: readonly AccidentKind[] = accidentKinds,
): Accident {
  const kind = dice.pick(allowedKinds)
  return {
    host: dice.pick(hosts),
    phase,
    at: 1 + dice.below(programs + 1),
    kind,
    lasts: kind === 'slow' ? dice.below(3000) : dice.below(60_000),
    room: dice.pick([0, 0, 40, 400]),
    edit: {
      path: `etc/web/${dice.pick(['web.conf', 'web.conf', 'key.priv', 'sites/new/extra.conf'])}`,
      line,
      isReplaced: dice.chance(1, 2),
    },
  }
}

export interface AccidentResult {
  readonly wasInjected: boolean
  /** Whether a file was edited by hand. */
  readonly isEdited: boolean
  /** Null if the deployer was killed. */
  readonly outcome: DeployOutcome | null
}

/**
 * Deploys a rendering and injects the accident. Resolves once the run has ended or was killed, and the host has
 * recovered.
 */
export async function deployWithAccident(
  lab: WatchedLab,
  accident: Accident,
  target: LabRendering,
): Promise<AccidentResult> {
  const { host, phase, at, kind } = accident
  const folder = lab.bench.lab.folder(host)
  const deployer = killableDeployer(ignoreFileSizeSignal(lab.bench.connect))
  const recoveries: (() => Promise<void> | void)[] = []
  let [isOnTrial, wasInjected, isEdited] = [false, false, false]
  const step: MessageInterceptor = async (message, send) => {
    if (message.host === host && message.verb === 'activate') isOnTrial = true
    if (wasInjected || message.host !== host || message.verb !== phase || (phase === 'probe' && !isOnTrial))
      return send()
    wasInjected = true
    const wire = armTripwire(folder, at)
    const sending = send()
    await Promise.race([wire.tripped, sending.catch(() => {})])
    if (kind === 'edit') isEdited = applyManualEdit(folder, accident)
    else await injectAccident(lab, accident, recoveries)
    wire.release(kind === 'out of memory' ? 'killed' : undefined)
    return kind === 'deployer killed' ? deployer.die() : sending
  }
  const connect = deployer.connect(step)
  const run = lab.bench.deployOnce(target, { connect, clock: lab.clock, leaseSeconds: testLeaseSeconds })
  const outcome = await Promise.race([deployer.death, run])
  for (const recover of recoveries) await recover()
  return { wasInjected, isEdited, outcome }
}

/** Adds the functions that end the fault to `recoveries`. */
async function injectAccident(
  { bench: { lab }, note }: WatchedLab,
  { host, kind, lasts, room }: Accident,
  recoveries: (() => Promise<void> | void)[],
): Promise<void> {
  const node = lab.node(host)
  const cut = join(node.folder, 'run/sim/cut')
  if (kind === 'power cut') {
    note(`${host} off`)
    await node.kill()
    for (const pid of hostProcessIds(node.folder)) killIfRunning(Number(pid))
    const rebooted = lab.clock.sleep(lasts).then(() => node.boot())
    recoveries.push(() => rebooted)
  } else if (kind === 'network cut') {
    writeFileSync(cut, '')
    const restored = lab.clock.sleep(lasts).then(() => rmSync(cut))
    recoveries.push(() => restored)
  } else if (kind === 'disk full') {
    limitFileSize(node.folder, String(room))
    recoveries.push(() => limitFileSize(node.folder, 'unlimited'))
  } else if (kind === 'slow') await wall(lasts)
}

/**
 * Limits the file size for all processes of the host. The limit also raises SIGXFSZ, which a full disk does not, so the
 * host script ignores that signal.
 */
function limitFileSize(folder: string, size: string): void {
  for (const pid of hostProcessIds(folder)) spawnSync('prlimit', ['--pid', pid, `--fsize=${size}:`])
}

/** Includes processes that timeout(1) has moved into their own process group. */
function hostProcessIds(folder: string): readonly string[] {
  return readdirSync('/proc').filter(
    (name) => /^[0-9]+$/.test(name) && readEnvironment(name).includes(`QUORATE_ROOT=${folder}\0`),
  )
}

function killIfRunning(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

function readEnvironment(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'utf8')
  } catch {
    return ''
  }
}

function ignoreFileSizeSignal(connect: SshHostConnector): SshHostConnector {
  return async (host, route) => {
    const remote = await connect(host, route)
    return {
      ...remote,
      exec: (command, input, ms, parts) => remote.exec(`trap '' XFSZ; exec ${command}`, input, ms, parts),
    }
  }
}

/** Returns whether the file existed. */
function applyManualEdit(folder: string, { edit: { path, line, isReplaced } }: Accident): boolean {
  const file = join(folder, path)
  if (!existsSync(file)) return false
  if (!isReplaced) appendFileSync(file, `${line}\n`)
  else {
    writeFileSync(`${file}.new`, `${readFileSync(file, 'utf8')}${line}\n`)
    renameSync(`${file}.new`, file)
  }
  return true
}
