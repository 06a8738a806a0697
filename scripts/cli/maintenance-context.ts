/**
 * Shared setup for commands that work on hosts without deploying: the lab, the connections and, with --apply, the lock.
 */
import { resolve } from 'node:path'
import { loadValidLabOrThrow } from '../lib/bundle/load-lab.ts'
import { loadServiceRenderers } from '../lib/definition/load-renderers.ts'
import { sanitizeForDisplay } from '../lib/definition/display-value.ts'
import type { DeployEvent } from '../lib/hosts/event.ts'
import { createHostCommandRunner } from '../lib/hosts/command-runner.ts'
import { openMultiHostSshSession, type Session } from '../lib/hosts/session.ts'
import { withDeploymentLock, type DeploymentLockContext } from '../lib/hosts/lease/with-lock.ts'
import {
  findStoppedGuests,
  listUninspectedGroupMembers,
  type StoppedGuest,
} from '../lib/proxmox/guests/stopped-guests.ts'
import { inspectLabHosts } from '../lib/hosts/state/inspect-lab.ts'
import { inspectHostsConcurrently } from '../lib/hosts/state/survey.ts'
import type { LabFacts } from '../lib/hosts/state/facts.ts'
import { mergeOldAndNewSshRoutes } from '../lib/ssh/routes.ts'
import type { SshAccessOptions } from '../lib/ssh/trust/access.ts'
import { findRepoRoot } from '../lib/roots.ts'
import { createGitAncestryCheck } from './git-history.ts'
import { createLockHolderIdentity, type HostConnectorAndClock } from './host-transport.ts'
import type { InterruptibleOptions } from './options.ts'
import type { TerminalOutput } from './terminal.ts'
import { refuseIfPreflightCheckFails } from '../lib/deploy/preflight.ts'
import { timeoutFactor } from '../lib/bundle/timeout-factors.ts'
import { hostsToInspect } from '../lib/bundle/select-hosts.ts'
import { type ChangingCommand } from '../lib/hosts/open-work/rules.ts'

export interface HostMaintenanceCommandOptions extends SshAccessOptions, InterruptibleOptions {
  readonly apply: boolean
  readonly json: boolean
  readonly without?: readonly string[]
}

type HostWorkScope = Pick<HostMaintenanceCommandOptions, 'apply' | 'without'>

/** Loads the lab. No host is contacted until `onHosts` is called. `command` is null for one that only reads. */
export async function loadHostMaintenanceContext(
  command: ChangingCommand | null,
  options: HostMaintenanceCommandOptions,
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
  const holder = { ...createLockHolderIdentity(), seconds: 60 * timeoutFactor(target) }
  const printProgress = (host: string, detail: string) =>
    terminal.note(
      `${new Date(clock.now()).toTimeString().slice(0, 8)}  ${host.padEnd(8)}  ${sanitizeForDisplay(detail)}\n`,
    )
  const onHosts = async <T>(
    work: (
      context: DeploymentLockContext,
      session: Session,
      facts: LabFacts,
      stopped: ReadonlyMap<string, StoppedGuest>,
    ) => Promise<T>,
    { apply, without = [] }: HostWorkScope = options,
  ): Promise<T> => {
    const routes = mergeOldAndNewSshRoutes(target, {})
    const session = openMultiHostSshSession(
      await connect(routes, { ...options, lab: folder }),
      routes,
      holder.token,
      clock,
    )
    try {
      // Unreachable hosts need no ownership check, because they cannot be changed either.
      const hosts = hostsToInspect(target).filter((host) => !without.includes(host))
      const inspect = (names: readonly string[]) => inspectHostsConcurrently(session, { ...target, hosts: {} }, names)
      const warn = (event: DeployEvent) =>
        terminal.note('detail' in event ? `${sanitizeForDisplay(event.detail)}\n` : '')
      const ownership = { target, apply, report: warn, ...(await createGitAncestryCheck(folder, terminal)) }
      const inspectOwnHosts = async () => {
        const found = await inspectLabHosts(session, target, hosts, inspect)
        await refuseIfPreflightCheckFails('ownership', {
          request: ownership,
          facts: found.facts,
          command,
          pullAdvice: 'run "git pull" and try again',
        })
        return found
      }
      const inspectAndWork = async (context: DeploymentLockContext) => {
        const found = await inspectOwnHosts()
        const members = listUninspectedGroupMembers(target, found, without)
        const { facts, stopped } = await findStoppedGuests(session, target, found, members)
        return await work(context, session, facts, stopped)
      }
      if (!apply)
        return await inspectAndWork({
          commands: createHostCommandRunner(session, clock, () => Promise.resolve()),
          clock,
        })
      // This keeps the lock off another lab's hosts. The work gets new facts, because another run may come in between.
      await inspectOwnHosts()
      return await withDeploymentLock(
        { session, clock, target, holder, report: warn, interruption: options.interruption },
        inspectAndWork,
      )
    } finally {
      session.close()
    }
  }
  return { lab, sources, target, renderers, token: holder.token, reportProgress: printProgress, onHosts }
}
