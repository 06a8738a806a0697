/** Calls of upkeep.sh, and how a host says that it is. */
import { printed } from '../host/commands.ts'
import { garbled } from '../host/garbled.ts'
import type { Workplace } from '../run/lease/locked.ts'
import { noteIn, type Note } from './note.ts'
import { pendingIn, type Pending } from './pending.ts'
import script from './upkeep.sh'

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
  /** Why it needs a restart, why it may not have one, why it may not be updated at all, and why not just now. */
  readonly restart: readonly string[]
  readonly obstacles: readonly string[]
  readonly refusals: readonly string[]
  readonly busy: readonly string[]
  readonly failed: readonly string[]
  /** Between its clock and ours. */
  readonly skewSeconds: number
}

const call = (...words: readonly string[]) => ['sh', '-c', script.text, 'sh', ...words]

export async function conditionOf({ commands, clock }: Workplace, host: string): Promise<Condition> {
  const lines = printed(host, 'looking at the host', await commands.ask(host, call('look'))).split('\n')
  const all = (kind: string) =>
    lines.filter((line) => line.startsWith(`${kind} `)).map((line) => line.slice(kind.length + 1))
  const [[boot], [kernel = ''], [time], [noted = '{}']] = [all('boot'), all('kernel'), all('time'), all('note')]
  const [runningKernel = '', newest = '', way] = kernel.split(' ')
  if (boot === undefined || time === undefined || way === undefined) throw garbled(host, 'it does not say what it runs')
  const note = noteIn(host, noted)
  const newKernel = newest === runningKernel || newest === note.badKernel ? null : newest
  return {
    boot,
    note,
    runningKernel,
    newKernel,
    isNewestRunning: newest === runningKernel,
    wayBack: way === 'none' ? null : way,
    restart: [...(newKernel === null ? [] : [`the kernel ${newKernel} is installed`]), ...all('restart')],
    obstacles: [
      ...all('obstacle'),
      ...(way === 'none' && newest === note.badKernel && newest !== runningKernel
        ? [`the kernel ${newest} did not boot before: remove it`]
        : []),
    ],
    refusals: all('refusal'),
    busy: all('busy'),
    failed: all('failed'),
    skewSeconds: Math.abs(Number(time) - clock.now() / 1000),
  }
}

/** By the lists that it keeps, or by what its sources have now. */
export async function pendingOn({ commands }: Workplace, host: string, by: 'kept' | 'now'): Promise<Pending> {
  return pendingIn(
    printed(host, `reading the lists of packages on ${host}`, await commands.ask(host, call(`pending_${by}`))),
  )
}

const titles = {
  fetch: 'fetching packages',
  install: 'the update',
  restart: 'the restart',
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
  printed(host, `${titles[verb]} on ${host}`, await commands.run(host, call(verb, ...words)))
}

export async function writeNote(place: Workplace, host: string, note: Note): Promise<Note> {
  await doOn(place, host, 'note', JSON.stringify(note))
  return note
}
