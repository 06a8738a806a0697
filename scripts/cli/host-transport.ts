/** How commands connect to the hosts and identify themselves. */
import { randomBytes } from 'node:crypto'
import { hostname, networkInterfaces, userInfo } from 'node:os'
import type { PerHost } from '../../renderers/renderer.ts'
import type { LabRendering, SshRoute } from '../lib/bundle/rendering.ts'
import type { Clock } from '../lib/deployment/clock.ts'
import type { SshHostConnector } from '../lib/deployment/ssh/remote.ts'
import { createSshConnectorFromCliOptions, type SshAccessOptions } from '../lib/deployment/trust/access.ts'
import { wallClock } from '../lib/deployment/wall-clock.ts'
import { findHostsRunningThisProcess } from '../lib/rollout/planner-options.ts'

/** The connection factory and the clock that a command uses for its hosts. */
export interface HostConnectorAndClock {
  connect(routes: PerHost<SshRoute>, options: SshAccessOptions): Promise<SshHostConnector>
  readonly clock: Clock
}

export const sshConnectorAndClock: HostConnectorAndClock = {
  connect: (routes, options) => createSshConnectorFromCliOptions(routes, options, process.env['SSH_AUTH_SOCK']),
  clock: wallClock,
}

/** Identifies this run for the lock: the user, the URL of the log, and a unique token. */
export function createLockHolderIdentity() {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository, GITHUB_RUN_ID: id } = process.env
  const run = [server, repository, id].includes(undefined) ? 'by hand' : `${server}/${repository}/actions/runs/${id}`
  return { owner: `${userInfo().username}@${hostname()}`, run, token: randomBytes(8).toString('hex') }
}

/** The hosts that this process runs on or is routed through. */
export function findHostsThisProcessDependsOn(rendering: LabRendering): readonly string[] {
  const addresses = Object.values(networkInterfaces()).flatMap((all) => all?.map(({ address }) => address) ?? [])
  return findHostsRunningThisProcess(rendering, { hostname: hostname(), addresses })
}
