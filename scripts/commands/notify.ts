/** `quorate notify`: makes the nodes send a test message to the targets that are deployed on them. */
import { openLab, type ProcedureOptions } from '../cli/open-lab.ts'
import { sshTransport } from '../cli/host-transport.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printResult } from '../cli/print-result.ts'
import { refuseUnknownHostNames } from '../lib/bundle/select-hosts.ts'
import { sanitizeForDisplay } from '../../renderers/shared/display-value.ts'
import { testNotifyTargets, type NodeNotifyResult } from '../lib/hosts/test-notify-targets.ts'
import { failed, type FailureError, type ExitCode } from '../lib/failure.ts'
import { listNotifyTargets } from '../../renderers/shared/health/alert-targets.ts'
import { formatFailureWithCause } from '../lib/review/text/error-text.ts'

/** Returns 4 if a node cannot be asked, or a target does not accept the message. */
export async function runNotifyCommand(
  options: ProcedureOptions & { readonly host: readonly string[] },
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  // A test message changes nothing on the hosts, so it needs no lock.
  const { lab, target, onHosts } = await openLab(null, { ...options, apply: false }, terminal, transport)
  refuseUnknownHostNames(target, options.host, 'quorate notify')
  const names = Object.keys(listNotifyTargets(lab))
  if (names.length === 0) throw usageError('lab.yaml has no "notify"', 'add it; "quorate explain lab.notify" shows how')
  const guest = options.host.find((host) => lab.hosts[host]?.kind !== 'node')
  if (guest !== undefined) throw usageError(`${guest} is a guest, and only nodes send alerts`, 'name a node')
  const hosts = Object.values(lab.hosts).filter(
    ({ name, kind }) => kind === 'node' && (options.host.length === 0 || options.host.includes(name)),
  )
  const nodes = await onHosts(({ session }) =>
    Promise.all(hosts.map(({ name }) => testNotifyTargets(session, name, names, options.apply))),
  )
  const text = nodes.flatMap(formatResult).map(sanitizeForDisplay).join('\n')
  const document = { format: 1, lab: lab.name, applied: options.apply, nodes }
  const hasFailed = nodes.some(({ failure, targets }) => failure !== null || targets.some(({ sent }) => sent === false))
  return printResult(terminal, options.json && document, () => `${text}\n`, hasFailed ? 4 : 0)
}

function usageError(what: string, next: string): FailureError {
  return failed('usage', 'quorate notify', { what, now: 'nothing was sent', next, exit: 2 })
}

function formatResult({ node, targets, failure }: NodeNotifyResult): readonly string[] {
  const lines = targets.map(({ target, kind, sent, reply }) => {
    const result = sent === null ? 'add --apply to send a test message' : `${sent ? 'sent' : 'failed'}: ${reply}`
    return `${node}  ${target} (${kind})  ${result}`
  })
  return failure === null ? lines : [...lines, ...formatFailureWithCause(`${node}  failed: `, failure)]
}
