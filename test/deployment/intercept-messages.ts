/** Intercepts each message between a deployer and the hosts. */
import type { SshHostConnector, RemoteHostConnection } from '../../scripts/lib/ssh/remote.ts'

/** A call of the host script, or an upload. */
export interface HostMessage {
  readonly host: string
  /** For example "open" or "lease take". An upload is "put". */
  readonly verb: string
  /** The verb and all its arguments, as the host script reads them. */
  readonly call: string
  /** The number of messages with this verb sent to this host so far, including this one. */
  readonly nth: number
}

/** `send` delivers the message. The deployer receives whatever the interceptor returns or throws. */
export type MessageInterceptor = <T>(
  message: HostMessage,
  send: () => Promise<T>,
  remote: RemoteHostConnection,
) => Promise<T>

/** Wraps the connections of one deployer so that every message passes through `interceptor`. */
export function interceptMessages(connect: SshHostConnector, interceptor: MessageInterceptor): SshHostConnector {
  const sent = new Map<string, number>()
  const message = (host: string, call: string): HostMessage => {
    const [first = '', second = ''] = call.split(' ')
    const verb = first === 'lease' ? `lease ${second}` : first
    const nth = (sent.get(`${host} ${verb}`) ?? 0) + 1
    sent.set(`${host} ${verb}`, nth)
    return { host, verb, call, nth }
  }
  return async (host, route) => {
    const remote = await connect(host, route)
    return {
      ...remote,
      exec: (command, input, ms, parts) =>
        interceptor(message(host, parseCallLine(input)), () => remote.exec(command, input, ms, parts), remote),
      put: (files, ms) => interceptor(message(host, 'put'), () => remote.put(files, ms), remote),
    }
  }
}

/** Simulated nodes lack Proxmox VE's parsers, so this test double answers for them. */
export function answerParsers(connect: SshHostConnector): SshHostConnector {
  const reply = { exit: 0, stdout: 'parsed\nend\n', stderr: '' }
  return interceptMessages(connect, <T>({ verb }: HostMessage, send: () => Promise<T>) =>
    verb === 'parse' ? Promise.resolve(reply as T) : send(),
  )
}

/** Awaiting this suspends the caller forever. */
export const neverSettles = new Promise<never>(() => {})

/** Returns the first line of a call of the host script. */
function parseCallLine(input: string): string {
  const call = input.slice("main '".length)
  return call.slice(0, call.indexOf('\n'))
}
