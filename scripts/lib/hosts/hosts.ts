/** How every command reaches the hosts. `withHosts` is enough to read, and `withLease` in lease/ allows changes. */
import type { PerHost } from '../../../renderers/renderer.ts'
import { wallClock, type Clock } from '../clock.ts'
import type { SshHostConnector } from '../ssh/remote.ts'
import type { OrderedSshRoute } from '../ssh/routes.ts'
import { createQueryRunner, type HostCommandRunner } from './command-runner.ts'
import type { DeployEventListener } from './event.ts'
import { openHostSession, type Session } from './session.ts'

export interface Hosts {
  /** For the verbs of the host script, which the functions in client/ send. */
  readonly session: Session
  /** For any other program. */
  readonly commands: HostCommandRunner
  readonly clock: Clock
  readonly report: DeployEventListener
}

/** The part of `Hosts` that it takes to run commands and to await their effect. */
export interface HostCommands extends Pick<Hosts, 'commands' | 'clock'> {
  /** Present under the lease. */
  readonly keepLease?: (() => Promise<void>) | undefined
}

export interface HostAccess {
  readonly connect: SshHostConnector
  readonly clock?: Clock
  readonly report?: DeployEventListener
  /** That of the lease, if the run may take it. */
  readonly token?: string
}

/** Connects to each host on first use, and closes all connections when `work` has ended. */
export async function withHosts<T>(
  routes: PerHost<OrderedSshRoute>,
  { connect, clock = wallClock, report = () => {}, token = '-' }: HostAccess,
  work: (hosts: Hosts) => Promise<T>,
): Promise<T> {
  const session = openHostSession(connect, routes, token, clock, (detail) => report({ kind: 'warning', detail }))
  const commands: HostCommandRunner = {
    ...createQueryRunner(session),
    timeoutFactors: session.timeoutFactors,
    run: (host) => Promise.reject(new Error(`a command would have changed ${host} without the lease`)),
  }
  try {
    return await work({ session, commands, clock, report })
  } finally {
    session.close()
  }
}
