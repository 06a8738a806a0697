/** How commands connect to the hosts and identify themselves. */
import { randomBytes } from 'node:crypto'
import { hostname, networkInterfaces, userInfo } from 'node:os'
import type { PerHost } from '../../renderers/renderer.ts'
import type { LabRendering, SshRoute } from '../lib/bundle/rendering.ts'
import type { Clock } from '../lib/clock.ts'
import { findLabJumpHosts } from '../lib/ssh/lab-jump-hosts.ts'
import type { SshHostConnector } from '../lib/ssh/remote.ts'
import { openUserSshConfig } from '../lib/ssh/user-config.ts'
import { createSshConnectorFromCliOptions, type SshAccessOptions } from '../lib/ssh/trust/access.ts'
import { wallClock } from '../lib/wall-clock.ts'
import { findHostsRunningThisProcess } from '../lib/rollout/planner-options.ts'
import { unique } from '../../renderers/shared/collections.ts'

/** The connection factory and the clock that a command uses for its hosts. */
export interface HostConnectorAndClock {
  connect(routes: PerHost<SshRoute>, options: SshAccessOptions): Promise<SshHostConnector>
  /** The hosts that the user's SSH configuration names as ProxyJump. Absent if `connect` does not read that file. */
  findJumpHosts?(routes: PerHost<SshRoute>): Promise<readonly string[]>
  readonly clock: Clock
}

export const sshConnectorAndClock: HostConnectorAndClock = {
  connect: (routes, options) => createSshConnectorFromCliOptions(routes, options, process.env['SSH_AUTH_SOCK']),
  // The connector prints the warnings about the file.
  findJumpHosts: (routes) =>
    findLabJumpHosts(
      routes,
      openUserSshConfig(process.env, () => {}),
    ),
  clock: wallClock,
}

/** Identifies this run for the lock: the user, the URL of the log, and a unique token. */
export function createLockHolderIdentity() {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository, GITHUB_RUN_ID: id } = process.env
  const run = [server, repository, id].includes(undefined) ? 'by hand' : `${server}/${repository}/actions/runs/${id}`
  return { owner: `${userInfo().username}@${hostname()}`, run, token: randomBytes(8).toString('hex') }
}

/** The hosts that this process runs on or is routed through. */
export async function findHostsThisProcessDependsOn(
  rendering: LabRendering,
  transport: HostConnectorAndClock,
): Promise<readonly string[]> {
  const addresses = Object.values(networkInterfaces()).flatMap((all) => all?.map(({ address }) => address) ?? [])
  const routes = Object.fromEntries(Object.values(rendering.hosts).map(({ host, way }) => [host, way]))
  const jumpHosts = (await transport.findJumpHosts?.(routes)) ?? []
  return unique([...findHostsRunningThisProcess(rendering, { hostname: hostname(), addresses }), ...jumpHosts])
}
