/** Runs whole command lines against simulated hosts, over their loopback ports. */
import { sshTransport, type HostTransport } from '../../../scripts/cli/host-transport.ts'
import { runCli } from '../../../scripts/quorate.ts'
import { plainCliHooks, recordingTerminal } from '../../tools/recording-terminal.ts'

/** `line` has the words after "quorate". `printed` is standard output and standard error, in their order. */
export async function runCommandLine(transport: HostTransport, line: string) {
  let printed = ''
  const streams = { out: '', note: '' }
  const printTo = (stream: keyof typeof streams) => (text: string) => {
    printed += text
    streams[stream] += text
  }
  const original = { ...sshTransport }
  Object.assign(sshTransport, { findJumpHosts: () => Promise.resolve([]) }, transport)
  try {
    const { terminal } = recordingTerminal({ out: printTo('out'), note: printTo('note'), columns: 120 })
    const exit = await runCli(line.split(' '), terminal, plainCliHooks)
    return { exit, printed, ...streams }
  } finally {
    Object.assign(sshTransport, original)
  }
}
