/** `quorate release`: stops managing hosts. Their configuration stays, and quorate's own state is removed from them. */
import { sortKeysDeep } from '../lib/bundle/canonical.ts'
import {
  createLockHolderIdentity,
  sshTransport,
  createProgressPrinter,
  createLabConnector,
} from '../cli/host-transport.ts'
import { releaseHosts, type ReleaseOutcome } from '../lib/procedures/release.ts'
import { refuseUnknownHostNames } from '../lib/bundle/select-hosts.ts'
import { FailureError, type ExitCode } from '../lib/failure.ts'
import { formatReleasedHosts } from '../lib/review/text/release-text.ts'
import { openCheckout } from '../cli/git-history.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import type { HostCommandOptions } from '../cli/options.ts'
import { printResult } from '../cli/print-result.ts'
import { loadLab, withoutWarnings } from '../cli/load-lab.ts'

export interface ReleaseCommandOptions extends HostCommandOptions {
  readonly apply: boolean
  /** Positional arguments: the hosts. */
  readonly positionals: readonly string[]
}

/** Prints the result for each host. Throws a FailureError if a host cannot be released or the run was interrupted. */
export async function runReleaseCommand(
  options: ReleaseCommandOptions,
  terminal: TerminalOutput,
  transport = sshTransport,
): Promise<ExitCode> {
  const { folder, rendering, renderers } = await loadLab(options.lab, withoutWarnings(terminal))
  refuseUnknownHostNames(rendering, options.positionals, 'quorate release')
  const outcome = await releaseHosts({
    rendering,
    hosts: options.positionals,
    apply: options.apply,
    interruption: options.interruption,
    connect: await createLabConnector(rendering, options, transport),
    report: createProgressPrinter(terminal),
    ...createLockHolderIdentity(),
    run: 'quorate release',
    ...(await openCheckout(folder, renderers)),
  })
  const nodes = options.positionals.filter((host) => rendering.hosts[host]?.kind === 'node')
  const document = buildHostReleaseJsonOutput(rendering.lab, outcome)
  printResult(terminal, options.json && sortKeysDeep(document), () => formatReleasedHosts(outcome, nodes))
  if (outcome.failure !== null) throw new FailureError(outcome.failure, outcome.exit)
  return outcome.exit
}

export function buildHostReleaseJsonOutput(lab: string, { hosts, failure }: ReleaseOutcome) {
  return { format: 1, lab, hosts, failure }
}
