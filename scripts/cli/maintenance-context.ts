/**
 * Shared setup for commands that work on hosts without deploying: the lab, the connections and, with --apply, the lock.
 */
import { resolve } from 'node:path'
import { requireValidLab } from '../lib/bundle/load-lab.ts'
import { loadRenderers } from '../lib/definition/load-renderers.ts'
import { sanitizeForDisplay } from '../lib/definition/display-value.ts'
import type { DeployEvent } from '../lib/deployment/event.ts'
import { createCommandRunner } from '../lib/deployment/host/command-runner.ts'
import { openSession, type Session } from '../lib/deployment/host/session.ts'
import { withDeploymentLock, type LockedContext } from '../lib/deployment/run/lease/with-lock.ts'
import { hostsToInspect, surveyHosts } from '../lib/deployment/state/survey.ts'
import { mergeSshRoutes } from '../lib/deployment/ssh/routes.ts'
import type { SshAccessOptions } from '../lib/deployment/trust/access.ts'
import { findRepoRoot } from '../lib/roots.ts'
import { createAncestryCheck } from './git-history.ts'
import { createRunIdentity, type HostTransport } from './host-transport.ts'
import type { Terminal } from './terminal.ts'
import { refuseIfCheckFails } from '../lib/deployment/run/preflight.ts'

export interface MaintenanceOptions extends SshAccessOptions {
  readonly apply: boolean
  readonly json: boolean
  readonly without?: readonly string[]
}

/** Loads the lab. No host is contacted until `onHosts` is called. */
export async function prepareMaintenance(
  options: MaintenanceOptions,
  terminal: Terminal,
  { connect, clock }: HostTransport,
) {
  const folder = resolve(options.lab)
  const repoRoot = findRepoRoot(folder)
  const renderers = await loadRenderers(repoRoot)
  const report = { note: (text: string) => terminal.note(text), colour: terminal.colour, warnings: false }
  const { lab, rendering: target } = await requireValidLab(folder, repoRoot, renderers, report)
  const holder = { ...createRunIdentity(), seconds: 60 }
  const tell = (host: string, detail: string) =>
    terminal.note(
      `${new Date(clock.now()).toTimeString().slice(0, 8)}  ${host.padEnd(8)}  ${sanitizeForDisplay(detail)}\n`,
    )
  const onHosts = async <T>(work: (context: LockedContext, session: Session) => Promise<T>): Promise<T> => {
    const routes = mergeSshRoutes(target, {})
    const session = openSession(await connect(routes, { ...options, lab: folder }), routes, holder.token, clock)
    try {
      // Unreachable hosts need no ownership check, because they cannot be changed either.
      const hosts = hostsToInspect(target).filter((host) => options.without?.includes(host) !== true)
      const { facts } = await surveyHosts(session, { ...target, hosts: {} }, hosts)
      const warn = (event: DeployEvent) =>
        terminal.note('detail' in event ? `${sanitizeForDisplay(event.detail)}\n` : '')
      const ownership = { target, apply: options.apply, report: warn, ...(await createAncestryCheck(folder)) }
      await refuseIfCheckFails('ownership', { request: ownership, facts, pullAdvice: 'run "git pull" and try again' })
      if (options.apply)
        return await withDeploymentLock({ session, clock, target, holder }, (context) => work(context, session))
      return await work({ commands: createCommandRunner(session, clock, () => Promise.resolve()), clock }, session)
    } finally {
      session.close()
    }
  }
  return { lab, target, renderers, token: holder.token, reportProgress: tell, onHosts }
}
