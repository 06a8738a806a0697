/** Loads the lab for a command that works on its hosts without deploying. */
import { mergeSshRoutes } from '../lib/ssh/routes.ts'
import type { SshAccessOptions } from '../lib/ssh/trust/access.ts'
import type { ChangingCommand } from '../lib/hosts/open-work/rules.ts'
import { withInspectedHosts, type InspectedHosts } from '../lib/procedures/inspected-hosts.ts'
import { withHosts } from '../lib/hosts/hosts.ts'
import { openCheckout } from './git-history.ts'
import { createLockHolderIdentity, createProgressPrinter, type HostTransport } from './host-transport.ts'
import type { InterruptibleOptions } from './options.ts'
import type { TerminalOutput } from './terminal.ts'
import { loadLab, withoutWarnings } from './load-lab.ts'

export interface ProcedureOptions extends SshAccessOptions, InterruptibleOptions {
  readonly apply: boolean
  readonly json: boolean
  readonly without?: readonly string[]
}

type HostWorkScope = Pick<ProcedureOptions, 'apply' | 'without'>

/** Loads the lab. No host is contacted until `onHosts` is called. `command` is null for one that only reads. */
export async function openLab(
  command: ChangingCommand | null,
  options: ProcedureOptions,
  terminal: TerminalOutput,
  { connect, clock }: HostTransport,
) {
  // A mistake that the lab could accept must not get in the way of an emergency.
  const isLenient = /^(?:maintenance|shutdown|startup)/.test(command ?? '')
  const loaded = await loadLab(options.lab, withoutWarnings(terminal), { isLenient })
  const { folder, lab, sources, rendering: target, renderers } = loaded
  const holder = createLockHolderIdentity()
  const shared = { ...holder, clock, report: createProgressPrinter(terminal), target, command }
  const onHosts = async <T>(work: (hosts: InspectedHosts) => Promise<T>, scope: HostWorkScope = options) => {
    const routes = mergeSshRoutes(target, {})
    const request = {
      connect: await connect(routes, { ...options, lab: folder }),
      ...(await openCheckout(folder, renderers)),
      ...shared,
      apply: scope.apply,
      without: scope.without ?? [],
      interruption: options.interruption,
    }
    return await withHosts(routes, request, (hosts) => withInspectedHosts(hosts, request, work))
  }
  return { lab, sources, target, renderers, token: holder.token, onHosts }
}
