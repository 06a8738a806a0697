/** Reads calls of the host script, and answers them in place of a simulated host. */
import type { HostTransport } from '../../../scripts/cli/host-transport.ts'
import { createSshConnector } from '../../../scripts/lib/ssh/connector.ts'
import { parseKnownHosts } from '../../../scripts/lib/ssh/known-hosts.ts'
import type { SimulatedLab } from '../../../scripts/lib/simulator/lab.ts'
import { parseHostCall, type ChangingCall } from '../../hosts/changing-calls.ts'

/** The records of the host script's reply, or undefined to let the simulated host answer. */
type Reply = readonly (readonly string[])[] | undefined

/** `answer` sees every call first. */
export function connectToHosts(
  { knownHosts, privateKey, dial, clock }: SimulatedLab,
  answer: (call: ChangingCall) => Reply | Promise<Reply> = () => undefined,
): HostTransport {
  const access = { knownHosts: parseKnownHosts(knownHosts), identity: { privateKey }, dial }
  const connect: HostTransport['connect'] = async (routes) => {
    const open = createSshConnector({ ...access, routes })
    return async (host, route) => {
      const remote = await open(host, route)
      return {
        ...remote,
        async exec(command, stdin, ...rest) {
          const records = await answer(parseHostCall(host, stdin))
          if (records === undefined) return await remote.exec(command, stdin, ...rest)
          return {
            exit: 0,
            stdout: [...records, ['end']].map((fields) => `${fields.join('\t')}\n`).join(''),
            stderr: '',
          }
        },
      }
    }
  }
  return { connect, clock }
}

/** Returns the command that a call of "ask" or "task" runs. */
export function readCommand({ input }: ChangingCall): readonly string[] {
  const [, ...fields] = input.find(([key]) => key === 'run') ?? []
  const words = fields.map((field) => field.replaceAll(String.raw`'\''`, "'"))
  if (!words.some((word) => word.startsWith('base64:'))) return words
  // The first four words are the shell that decodes the others.
  return words
    .slice(4)
    .map((word) => (word.startsWith('base64:') ? Buffer.from(word.slice(7), 'base64').toString() : word))
}
