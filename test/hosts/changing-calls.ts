/** Records the calls that change a host. Queries, the lease and the fence are left out. */
import { readOnlyVerbs } from '../../scripts/lib/hosts/protocol/verbs.ts'
import type { SshHostConnector } from '../../scripts/lib/ssh/remote.ts'

export interface ChangingCall {
  readonly host: string
  readonly verb: string
  readonly args: readonly string[]
  /** The fields of each input line. */
  readonly input: readonly (readonly string[])[]
}

const unchanging: ReadonlySet<string> = new Set([
  ...readOnlyVerbs,
  'ask',
  'read',
  'probe',
  'validate',
  'lease',
  'fence',
])

/** Splits the text that is sent to a host's shell. */
export function parseHostCall(host: string, stdin: string): ChangingCall {
  const [call = '', ...lines] = stdin.slice(stdin.lastIndexOf("main '") + 6, -"\nend'\n".length).split('\n')
  const [verb = '', ...args] = call.split(' ')
  return { host, verb, args, input: lines.map((line) => line.split('\t')) }
}

export function recordChangingCalls(connect: SshHostConnector) {
  const calls: ChangingCall[] = []
  const recording: SshHostConnector = async (host, ...route) => {
    const remote = await connect(host, ...route)
    return {
      ...remote,
      exec(command, stdin, ...rest) {
        const call = parseHostCall(host, stdin)
        const isQuery = call.verb === 'cluster-device' && call.input[0]?.[0] === 'status'
        if (stdin.includes("main '") && !unchanging.has(call.verb) && !isQuery) calls.push(call)
        return remote.exec(command, stdin, ...rest)
      },
    }
  }
  return { connect: recording, calls }
}
