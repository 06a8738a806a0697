/** One accident in the middle of a step: what breaks, or who comes in between, and at which moment. */
import { spawnSync } from 'node:child_process'
import { appendFileSync, existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as wall } from 'node:timers/promises'
import type { Rendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { Outcome } from '../../../scripts/lib/deployment/outcome.ts'
import type { Connect } from '../../../scripts/lib/deployment/ssh/remote.ts'
import type { Dice } from '../../rollout/simulator/dice.ts'
import type { Between } from '../between.ts'
import { mortal } from './disturbance.ts'
import { tripwire } from './tripwire.ts'
import { leaseSeconds, type WatchedLab } from '../labs/watched-lab.ts'

/** By the verb that carries it out on the host. */
export const phases = {
  stage: 'staged',
  arm: 'armed',
  activate: 'put in place',
  probe: 'tested',
  confirm: 'confirmed',
  revert: 'taken back',
} as const
export type Phase = keyof typeof phases

const kinds = ['power cut', 'out of memory', 'deployer killed', 'network cut', 'disk full', 'slow', 'edit'] as const
export type Kind = (typeof kinds)[number]

export interface Accident {
  readonly host: string
  readonly phase: Phase
  /** Before the n-th program of the phase; behind the last one where there are fewer. */
  readonly at: number
  readonly kind: Kind
  /** Of the lab's time; of the wall's where something is slow. Milliseconds. */
  readonly lasts: number
  /** Bytes that a file may still have while the disk is full. */
  readonly room: number
  readonly edit: { readonly path: string; readonly line: string; readonly isReplaced: boolean }
}

/** `programs`: how many each phase starts. */
export function drawn(
  dice: Dice,
  hosts: readonly string[],
  phase: Phase,
  programs: number,
  line: string,
  of: readonly Kind[] = kinds,
): Accident {
  const kind = dice.pick(of)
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

export interface Happened {
  readonly isMet: boolean
  /** Where something was written by hand. */
  readonly isEdited: boolean
  /** Null where nobody lived to see it. */
  readonly outcome: Outcome | null
}

/** Deploys a rendering, and has the accident happen. Resolves when the run is over, or dead, and everything works again. */
export async function suffered(lab: WatchedLab, accident: Accident, target: Rendering): Promise<Happened> {
  const { host, phase, at, kind } = accident
  const folder = lab.bench.lab.folder(host)
  const deployer = mortal(sturdy(lab.bench.connect))
  const endings: (() => Promise<void> | void)[] = []
  let [isOnTrial, isMet, isEdited] = [false, false, false]
  const step: Between = async (message, send) => {
    if (message.host === host && message.verb === 'activate') isOnTrial = true
    if (isMet || message.host !== host || message.verb !== phase || (phase === 'probe' && !isOnTrial)) return send()
    isMet = true
    const wire = tripwire(folder, at)
    const sending = send()
    await Promise.race([wire.tripped, sending.catch(() => {})])
    if (kind === 'edit') isEdited = edited(folder, accident)
    else await breaks(lab, accident, endings)
    wire.release(kind === 'out of memory' ? 'killed' : undefined)
    return kind === 'deployer killed' ? deployer.die() : sending
  }
  const connect = deployer.connect(step)
  const run = lab.bench.deploy(target, { connect, clock: lab.clock, leaseSeconds })
  const outcome = await Promise.race([deployer.death, run])
  for (const end of endings) await end()
  return { isMet, isEdited, outcome }
}

/** What ends it goes into `endings`. */
async function breaks(
  { bench: { lab }, note }: WatchedLab,
  { host, kind, lasts, room }: Accident,
  endings: (() => Promise<void> | void)[],
): Promise<void> {
  const node = lab.node(host)
  const cut = join(node.folder, 'run/sim/cut')
  if (kind === 'power cut') {
    note(`${host} off`)
    await node.kill()
    for (const pid of processesOn(node.folder)) ended(Number(pid))
    const on = lab.clock.sleep(lasts).then(() => node.boot())
    endings.push(() => on)
  } else if (kind === 'network cut') {
    writeFileSync(cut, '')
    const there = lab.clock.sleep(lasts).then(() => rmSync(cut))
    endings.push(() => there)
  } else if (kind === 'disk full') {
    limitFiles(node.folder, String(room))
    endings.push(() => limitFiles(node.folder, 'unlimited'))
  } else if (kind === 'slow') await wall(lasts)
}

/** Whoever runs on the host may write no file any longer than this. A signal would end him as well, where a full disk only says no: so it is ignored. */
function limitFiles(folder: string, size: string): void {
  for (const pid of processesOn(folder)) spawnSync('prlimit', ['--pid', pid, `--fsize=${size}:`])
}

/** Also those that timeout(1) has put into a group of their own. */
function processesOn(folder: string): readonly string[] {
  return readdirSync('/proc').filter(
    (name) => /^[0-9]+$/.test(name) && environmentOf(name).includes(`QUORATE_ROOT=${folder}\0`),
  )
}

function ended(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

function environmentOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'utf8')
  } catch {
    return ''
  }
}

function sturdy(connect: Connect): Connect {
  return async (host, way) => {
    const remote = await connect(host, way)
    return {
      ...remote,
      exec: (command, input, ms, parts) => remote.exec(`trap '' XFSZ; exec ${command}`, input, ms, parts),
    }
  }
}

/** Whether there was such a file. */
function edited(folder: string, { edit: { path, line, isReplaced } }: Accident): boolean {
  const file = join(folder, path)
  if (!existsSync(file)) return false
  if (!isReplaced) appendFileSync(file, `${line}\n`)
  else {
    writeFileSync(`${file}.new`, `${readFileSync(file, 'utf8')}${line}\n`)
    renameSync(`${file}.new`, file)
  }
  return true
}
