/** Hosts whose answers the test writes itself, for refusals that working hosts never cause. No host script runs. */
import type { Fields } from '../../scripts/lib/deployment/host/host-side.ts'
import type { Answered } from '../../scripts/lib/deployment/host/probe-fault.ts'
import { openSession } from '../../scripts/lib/deployment/host/session.ts'
import type { Connect } from '../../scripts/lib/deployment/ssh/remote.ts'
import { hastyClock } from './labs/stand-in-cluster.ts'
import { completeReply } from './raw-calls.ts'

export interface Call {
  readonly host: string
  readonly words: Fields
  readonly input: readonly Fields[]
}

/** The records of the answer, by verb. Records that a successful reply needs are added. */
export type Script = Readonly<Record<string, readonly Fields[] | ((call: Call) => readonly Fields[])>>

export const base64 = (text: string) => Buffer.from(text).toString('base64')

export const refusing = (text: string): readonly Fields[] => [['refused', 'state', base64(text)]]

/** An answer to `probe` in which every command ends the same way. */
export const probing =
  ({ exit = 0, stdout = '', stderr = '' }: Partial<Answered>) =>
  ({ input }: Call): readonly Fields[] => [
    ...input.map((_, index) => ['ran', index, exit, stdout.length, stderr.length].map(String)),
    ['said', base64((stdout + stderr).repeat(input.length))],
  ]

/** An answer to `ask`. */
export const answering = ({ exit = 0, stdout = '', stderr = '' }: Partial<Answered>): readonly Fields[] => [
  ['ended', String(exit), base64(stdout), base64(stderr)],
]

/** The clock moves only when the code under test sleeps. */
export function scriptedHosts(script: Script, hosts: readonly string[] = ['n1', 'n2', 'n3']) {
  const verbs: string[] = []
  const answer = (host: string, stdin: string) => {
    const lines = stdin.slice("main '".length).split('\n')
    const [verb = '', ...words] = lines[0]?.split(' ') ?? []
    const input = lines.slice(1, -2).map((line) => line.split('\t'))
    // Code that has lost its way out of a loop would never yield to a timeout.
    if (verbs.push(verb) > 5000) throw new Error(`the calls of "${verb}" do not end`)
    const scripted = script[verb] ?? { probe: probing({}), ask: answering({}) }[verb] ?? []
    const records = typeof scripted === 'function' ? scripted({ host, words, input }) : scripted
    return [...completeReply(verb, records), ['end']].map((record) => `${record.join('\t')}\n`).join('')
  }
  const connect: Connect = (host) =>
    Promise.resolve({
      entry: { address: host, port: 22, user: 'root' },
      exec: (_command, stdin) => Promise.resolve().then(() => ({ exit: 0, stdout: answer(host, stdin), stderr: '' })),
      put: () => Promise.resolve(),
      keys: () => Promise.resolve([]),
      close: () => {},
    })
  const clock = hastyClock(30_000)
  const ways = Object.fromEntries(hosts.map((host) => [host, { addresses: [host], port: 22, user: 'root', via: [] }]))
  const session = openSession(connect, ways, 'token', clock)
  return { connect, session, clock, verbs, report: () => {}, keepLease: () => Promise.resolve() }
}
