/** Hosts whose replies the test supplies, for refusals that working hosts never cause. No host script runs. */
import type { TabSeparatedFields } from '../../scripts/lib/hosts/script-call.ts'
import type { CommandResult } from '../../scripts/lib/hosts/probe-failure.ts'
import { openHostSession } from '../../scripts/lib/hosts/session.ts'
import type { SshHostConnector } from '../../scripts/lib/ssh/remote.ts'
import { instantClock } from './labs/fake-cluster.ts'
import { completeReply } from './raw-calls.ts'
import { createHostCommandRunner } from '../../scripts/lib/hosts/command-runner.ts'

export interface ScriptedCall {
  readonly host: string
  readonly words: TabSeparatedFields
  readonly input: readonly TabSeparatedFields[]
}

/** The records of the reply, by verb. Records that a successful reply needs are added. */
export type ReplyScript = Readonly<
  Record<string, readonly TabSeparatedFields[] | ((call: ScriptedCall) => readonly TabSeparatedFields[])>
>

export const encodeBase64Text = (text: string) => Buffer.from(text).toString('base64')

export const refusalReply = (text: string): readonly TabSeparatedFields[] => [
  ['refused', 'state', encodeBase64Text(text)],
]

/** A reply to `probe` in which every command has the same result. */
export const probeReply =
  ({ exit = 0, stdout = '', stderr = '' }: Partial<CommandResult>) =>
  ({ input }: ScriptedCall): readonly TabSeparatedFields[] => [
    ...input.map((_, index) => ['ran', index, exit, stdout.length, stderr.length].map(String)),
    ['said', encodeBase64Text((stdout + stderr).repeat(input.length))],
  ]

export const askReply = ({
  exit = 0,
  stdout = '',
  stderr = '',
}: Partial<CommandResult>): readonly TabSeparatedFields[] => [
  ['ended', String(exit), encodeBase64Text(stdout), encodeBase64Text(stderr)],
]

const keepLease = () => Promise.resolve()

/** The clock moves only when the code under test sleeps. */
export function createScriptedHosts(script: ReplyScript, hosts: readonly string[] = ['n1', 'n2', 'n3']) {
  const verbs: string[] = []
  const respond = (host: string, stdin: string) => {
    const lines = stdin.slice("main '".length).split('\n')
    const [verb = '', ...words] = lines[0]?.split(' ') ?? []
    const input = lines.slice(1, -2).map((line) => line.split('\t'))
    // Breaks endless loops, which would never yield to a timeout.
    if (verbs.push(verb) > 5000) throw new Error(`the calls of "${verb}" do not end`)
    const scripted = script[verb] ?? { probe: probeReply({}), ask: askReply({}) }[verb] ?? []
    const records = typeof scripted === 'function' ? scripted({ host, words, input }) : scripted
    return [...completeReply(verb, records), ['end']].map((record) => `${record.join('\t')}\n`).join('')
  }
  const connect: SshHostConnector = (host) =>
    Promise.resolve({
      endpoint: { address: host, port: 22, user: 'root' },
      exec: (_command, stdin) => Promise.resolve().then(() => ({ exit: 0, stdout: respond(host, stdin), stderr: '' })),
      put: () => Promise.resolve(),
      keys: () => Promise.resolve([]),
      close: () => {},
    })
  const clock = instantClock(30_000)
  const routes = Object.fromEntries(hosts.map((host) => [host, { addresses: [host], port: 22, user: 'root', via: [] }]))
  const session = openHostSession(connect, routes, 'token', clock)
  const commands = createHostCommandRunner(session, clock, keepLease)
  return { connect, session, commands, clock, verbs, report: () => {}, keepLease }
}
