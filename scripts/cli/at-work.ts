/** What the verbs share that work on hosts without deploying: the lab, connections, and with --apply the lock. */
import { resolve } from 'node:path'
import { requireLab } from '../lib/bundle/lab-rendering.ts'
import { loadRenderers } from '../lib/definition/registry.ts'
import { harmless } from '../lib/definition/shown.ts'
import type { Event } from '../lib/deployment/event.ts'
import { commandsOver } from '../lib/deployment/host/commands.ts'
import { openSession, type Session } from '../lib/deployment/host/session.ts'
import { withLock, type Workplace } from '../lib/deployment/run/lease/locked.ts'
import { hostsToAsk, survey } from '../lib/deployment/state/survey.ts'
import { waysTo } from '../lib/deployment/ssh/addresses.ts'
import type { AccessOptions } from '../lib/deployment/trust/access.ts'
import { repoRootOf } from '../lib/roots.ts'
import { historyOf } from './history.ts'
import { thisRun, type Reach } from './reach.ts'
import type { Terminal } from './terminal.ts'
import { refuseIfCheckFails } from '../lib/deployment/run/preflight.ts'

export interface WorkOptions extends AccessOptions {
  readonly apply: boolean
  readonly json: boolean
  readonly without?: readonly string[]
}

/** Reads the lab. No host is contacted before `onHosts`. */
export async function atWork(options: WorkOptions, terminal: Terminal, { connect, clock }: Reach) {
  const folder = resolve(options.lab)
  const repoRoot = repoRootOf(folder)
  const renderers = await loadRenderers(repoRoot)
  const report = { note: (text: string) => terminal.note(text), colour: terminal.colour, warnings: false }
  const { lab, rendering: target } = await requireLab(folder, repoRoot, renderers, report)
  const holder = { ...thisRun(), seconds: 60 }
  const tell = (host: string, detail: string) =>
    terminal.note(`${new Date(clock.now()).toTimeString().slice(0, 8)}  ${host.padEnd(8)}  ${harmless(detail)}\n`)
  const onHosts = async <T>(work: (place: Workplace, session: Session) => Promise<T>): Promise<T> => {
    const ways = waysTo(target, {})
    const session = openSession(await connect(ways, { ...options, lab: folder }), ways, holder.token, clock)
    try {
      // A host that does not answer is not changed either.
      const hosts = hostsToAsk(target).filter((host) => options.without?.includes(host) !== true)
      const { facts } = await survey(session, { ...target, hosts: {} }, hosts)
      const warn = (event: Event) => terminal.note('detail' in event ? `${harmless(event.detail)}\n` : '')
      const ownership = { target, apply: options.apply, report: warn, ...(await historyOf(folder)) }
      await refuseIfCheckFails('ownership', { request: ownership, facts, pullAdvice: '"git pull", then run again' })
      if (options.apply) return await withLock({ session, clock, target, holder }, (place) => work(place, session))
      return await work({ commands: commandsOver(session, clock, () => Promise.resolve()), clock }, session)
    } finally {
      session.close()
    }
  }
  return { lab, target, renderers, token: holder.token, tell, onHosts }
}
