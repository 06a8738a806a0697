/** How commands connect to the hosts, identify themselves there, and print what happens on them. */
import { randomBytes } from 'node:crypto'
import { hostname, networkInterfaces, userInfo } from 'node:os'
import { resolve } from 'node:path'
import type { PerHost } from '../../renderers/renderer.ts'
import type { LabRendering, SshRoute } from '../lib/bundle/rendering.ts'
import { wallClock, type Clock } from '../lib/clock.ts'
import { findLabJumpHosts } from '../lib/ssh/proxy-jump.ts'
import type { SshHostConnector } from '../lib/ssh/remote.ts'
import { openUserSshConfig } from '../lib/ssh/user-config.ts'
import { createConnectorFromOptions, type SshAccessOptions } from '../lib/ssh/trust/access.ts'
import { findHostsRunningThisProcess } from '../lib/rollout/planner-options.ts'
import { mapValues, unique } from '../../renderers/shared/collections.ts'
import type { DeployEventListener } from '../lib/hosts/event.ts'
import { createDeployProgressFormatter } from '../lib/review/text/deployment-text.ts'
import { mergeSshRoutes } from '../lib/ssh/routes.ts'
import { printEvent } from './print-result.ts'
import type { TerminalOutput } from './terminal.ts'

/** The connection factory and the clock that a command uses for its hosts. */
export interface HostTransport {
  connect(routes: PerHost<SshRoute>, options: SshAccessOptions): Promise<SshHostConnector>
  /** The hosts that the user's SSH configuration names as ProxyJump. Absent if `connect` does not read that file. */
  findJumpHosts?(routes: PerHost<SshRoute>): Promise<readonly string[]>
  readonly clock: Clock
}

export const sshTransport: HostTransport = {
  connect: (routes, options) => createConnectorFromOptions(routes, options, process.env['SSH_AUTH_SOCK']),
  findJumpHosts(routes) {
    // The connector prints the warnings about the file.
    const config = openUserSshConfig()
    return findLabJumpHosts(routes, config)
  },
  clock: wallClock,
}

/** Reads the login key and the pinned host keys, but contacts no host yet. */
export function createLabConnector(
  rendering: LabRendering,
  options: SshAccessOptions,
  transport: HostTransport,
): Promise<SshHostConnector> {
  return transport.connect(mergeSshRoutes(rendering, {}), { ...options, lab: resolve(options.lab) })
}

/** Identifies this run for the lock: the user, the URL of the log, and a unique token. */
export function createLockHolderIdentity() {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository, GITHUB_RUN_ID: id } = process.env
  const run = [server, repository, id].includes(undefined) ? 'by hand' : `${server}/${repository}/actions/runs/${id}`
  return { owner: `${userInfo().username}@${hostname()}`, run, token: randomBytes(8).toString('hex') }
}

/** The hosts, and the guests with "destroy", that this process runs on or is routed through. */
export async function findDeployerHosts(rendering: LabRendering, transport: HostTransport): Promise<readonly string[]> {
  const addresses = Object.values(networkInterfaces()).flatMap((all) => all?.map(({ address }) => address) ?? [])
  const routes = Object.fromEntries(Object.values(rendering.hosts).map(({ host, way }) => [host, way]))
  for (const [name, guest] of Object.entries(rendering.guestsToDestroy ?? {}))
    routes[name] = { addresses: guest.addresses, port: 22, user: 'root', via: [] }

  const jumpHosts = (await transport.findJumpHosts?.(routes)) ?? []
  const hosts = mapValues(routes, (way, host) => ({ host, way }))
  return unique([...findHostsRunningThisProcess({ hosts }, { hostname: hostname(), addresses }), ...jumpHosts])
}

/** For a command that has no rollout of its own to fold into log groups. */
export function createProgressPrinter(terminal: TerminalOutput): DeployEventListener {
  const progress = createDeployProgressFormatter({ now: () => Date.now(), groups: false })
  return (event) => printEvent(terminal, progress, event)
}
