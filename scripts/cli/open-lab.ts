/** Loads the lab for a command that works on its hosts without deploying. */
import { resolve } from 'node:path'
import { loadValidLabOrThrow } from '../lib/bundle/load-lab.ts'
import { loadServiceRenderers } from '../lib/definition/load-renderers.ts'
import { mergeOldAndNewSshRoutes } from '../lib/ssh/routes.ts'
import type { SshAccessOptions } from '../lib/ssh/trust/access.ts'
import { findRepoRoot } from '../lib/roots.ts'
import { createGitAncestryCheck } from './git-history.ts'
import { createLockHolderIdentity, type HostConnectorAndClock } from './host-transport.ts'
import type { InterruptibleOptions } from './options.ts'
import type { TerminalOutput } from './terminal.ts'
import { type ChangingCommand } from '../lib/hosts/open-work/rules.ts'
import { withInspectedHosts, type InspectedHosts } from '../lib/procedures/inspected-hosts.ts'
import { withHosts } from '../lib/hosts/hosts.ts'
import { createProgressPrinter } from './deploy-output.ts'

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
  { connect, clock }: HostConnectorAndClock,
) {
  const folder = resolve(options.lab)
  const repoRoot = findRepoRoot(folder)
  const renderers = await loadServiceRenderers(repoRoot)
  const report = {
    note: (text: string) => terminal.note(text),
    colour: terminal.colour,
    wrapColumns: terminal.wrapColumns,
    warnings: false,
  }
  const { lab, sources, rendering: target } = await loadValidLabOrThrow(folder, repoRoot, renderers, report)
  const holder = createLockHolderIdentity()
  const printEvent = createProgressPrinter(terminal)
  const onHosts = async <T>(
    work: (hosts: InspectedHosts) => Promise<T>,
    { apply, without = [] }: HostWorkScope = options,
  ): Promise<T> => {
    const routes = mergeOldAndNewSshRoutes(target, {})
    const request = {
      connect: await connect(routes, { ...options, lab: folder }),
      ...(await createGitAncestryCheck(folder, terminal)),
      ...holder,
      clock,
      report: printEvent,
      target,
      command,
      apply,
      without,
      interruption: options.interruption,
    }
    return await withHosts(routes, request, (hosts) => withInspectedHosts(hosts, request, work))
  }
  return { lab, sources, target, renderers, token: holder.token, onHosts }
}
