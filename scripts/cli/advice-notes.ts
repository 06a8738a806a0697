/** Says what the suggested commands need in this lab: its folder, or a root shell. */
import { FailureError, reworded, type ExitCode } from '../lib/failure.ts'
import { formatLabOption } from '../lib/secrets/add-lab-option.ts'
import { sshTransport, type HostTransport } from './host-transport.ts'
import type { TerminalOutput } from './terminal.ts'

const quorateCommand = /(?:["(]|\brun:? +|: +)quorate [a-z][a-z-]*(?![^"\n;]* --lab )\b/
const hostCommand =
  /(?:"|\brun:? +|[:;] +)(?:rm|mv|cd|apt|apt-get|dpkg|systemctl|journalctl|sshd|ceph|pct|qm|qmrestore|ha-manager|pve[a-z]+|corosync-[a-z]+) [^\s]/

/** `run` must print and connect through its arguments. The notes follow its output, or the `next` of its error. */
export async function runWithAdviceNotes(
  labFolder: string,
  terminal: TerminalOutput,
  run: (terminal: TerminalOutput, transport: HostTransport) => Promise<ExitCode>,
): Promise<ExitCode> {
  const labOption = formatLabOption(labFolder).trim()
  const notes = new Set<string>()
  let hasSudoUser = false
  const collectNotes = (text: string): string => {
    if (labOption !== '' && quorateCommand.test(text)) notes.add(`add ${labOption} to the suggested quorate commands`)
    if (hasSudoUser && hostCommand.test(text))
      notes.add('run the suggested commands on hosts as root; "sudo /bin/sh -s" opens a root shell')
    return text
  }
  const connect: HostTransport['connect'] = (routes, options) => {
    hasSudoUser ||= Object.values(routes).some(({ user }) => user !== 'root')
    return sshTransport.connect(routes, options)
  }
  const out = (text: string) => terminal.out(collectNotes(text))
  const note = (text: string) => terminal.note(collectNotes(text))
  try {
    const exit = await run({ ...terminal, out, note }, { ...sshTransport, connect })
    for (const text of notes) terminal.note(`note: ${text}\n`)
    return exit
  } catch (error) {
    if (!(error instanceof FailureError)) throw error
    const { failure } = error
    collectNotes(`${failure.what}; ${failure.next}`)
    if (notes.size === 0) throw error
    throw reworded(error, { next: [failure.next, ...notes].join('; ') })
  }
}
