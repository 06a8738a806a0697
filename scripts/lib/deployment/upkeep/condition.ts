/** Calls of upkeep.sh, and how a host says that it is. */
import { FailureError } from '../../failure.ts'
import { printed } from '../host/commands.ts'
import { garbled } from '../host/garbled.ts'
import type { Answered } from '../host/probe-fault.ts'
import { describeSourceErrors } from '../packages/source-errors.ts'
import type { Workplace } from '../run/lease/locked.ts'
import { noteIn, type Note } from './note.ts'
import { pendingIn, type Pending } from './pending.ts'
import { upkeepScript } from './upkeep-script.ts'

export interface Condition {
  /** Another one after each start. */
  readonly boot: string
  readonly note: Note
  readonly runningKernel: string
  readonly isNewestRunning: boolean
  /** One that is installed and was not tried; null where there is none. */
  readonly newKernel: string | null
  /** By what the old kernel comes back after a power cycle; null where it does not. */
  readonly wayBack: string | null
  /** Who has pinned a kernel in its boot loader. */
  readonly pinOwner: 'quorate' | 'person' | 'nobody'
  readonly canPin: boolean
  /** Configuration files whose new version dpkg has put beside them in this round. */
  readonly keptConfigs: readonly string[]
  /** Why it is not up to date, even if apt has nothing to do. */
  readonly caveats: readonly string[]
  /** Why it needs a restart, why it may not have one, why it may not be updated at all, and why not just now. */
  readonly restart: readonly string[]
  readonly obstacles: readonly string[]
  readonly refusals: readonly string[]
  readonly busy: readonly string[]
  readonly failed: readonly string[]
  /** Between its clock and ours. */
  readonly skewSeconds: number
}

const call = (...words: readonly string[]) => ['sh', '-c', upkeepScript, 'sh', ...words]

/** `retryKernel`: a kernel that did not boot counts as untried. */
export async function conditionOf(
  { commands, clock, retryKernel }: Workplace & { readonly retryKernel?: boolean },
  host: string,
): Promise<Condition> {
  const lines = printed(host, 'looking at the host', await commands.ask(host, call('look'))).split('\n')
  const all = (kind: string) =>
    lines.filter((line) => line.startsWith(`${kind} `)).map((line) => line.slice(kind.length + 1))
  const [[boot], [kernel = ''], [time], [noted = '{}']] = [all('boot'), all('kernel'), all('time'), all('note')]
  const [runningKernel = '', newest = '', way] = kernel.split(' ')
  if (boot === undefined || time === undefined || way === undefined) throw garbled(host, 'it does not say what it runs')
  const stored = noteIn(host, noted)
  const note = retryKernel === true ? { ...stored, badKernel: undefined } : stored
  const [owner, method = 'none'] = all('pin')[0]?.split(' ') ?? []
  const newKernel = newest === runningKernel || newest === note.badKernel ? null : newest
  return {
    boot,
    note,
    runningKernel,
    newKernel,
    isNewestRunning: newest === runningKernel,
    wayBack: way === 'none' ? null : way,
    pinOwner: owner === 'quorate' || owner === 'person' ? owner : 'nobody',
    canPin: method !== 'none' && owner !== 'person',
    keptConfigs: all('conffile'),
    caveats: all('caveat'),
    restart: [...(newKernel === null ? [] : [`the kernel ${newKernel} is installed`]), ...all('restart')],
    obstacles: [
      ...all('obstacle'),
      ...(way === 'none' && owner !== 'quorate' && newest === note.badKernel && newest !== runningKernel
        ? [`the kernel ${newest} did not boot before: remove it`]
        : []),
    ],
    refusals: all('refusal'),
    busy: all('busy'),
    failed: all('failed'),
    skewSeconds: Math.abs(Number(time) - clock.now() / 1000),
  }
}

/** A host cannot read one of its package sources. */
export class SourceError extends FailureError {}

function refuseSources(host: string, { exit, stdout }: Answered): void {
  const found = exit === 0 ? null : describeSourceErrors(stdout)
  if (found !== null)
    throw new SourceError(
      { code: 'package-sources-failed', ...found, where: host, now: 'nothing was installed on any host' },
      4,
    )
}

/** By the lists that it keeps, or by what its sources have now. */
export async function pendingOn({ commands }: Workplace, host: string, by: 'kept' | 'now'): Promise<Pending> {
  const answer = await commands.ask(host, call(`pending_${by}`))
  refuseSources(host, answer)
  return pendingIn(printed(host, `reading the lists of packages on ${host}`, answer))
}

const titles = {
  fetch: 'fetching packages',
  install: 'the update',
  restart: 'the restart',
  pin: 'pinning the running kernel',
  check_room: 'looking for room',
  keep_kernel: 'making the new kernel the default',
  forget: 'removing kept packages',
  note: 'writing /var/lib/quorate/upkeep/note',
}

export async function doOn(
  { commands }: Workplace,
  host: string,
  verb: keyof typeof titles,
  ...words: readonly string[]
): Promise<void> {
  const answer = await commands.run(host, call(verb, ...words))
  if (verb === 'fetch') refuseSources(host, answer)
  printed(host, `${titles[verb]} on ${host}`, answer)
}

export async function writeNote(place: Workplace, host: string, note: Note): Promise<Note> {
  await doOn(place, host, 'note', JSON.stringify(note))
  return note
}
