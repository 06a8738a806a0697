/** How verbs get to the hosts, and who they say they are. */
import { randomBytes } from 'node:crypto'
import { hostname, networkInterfaces, userInfo } from 'node:os'
import type { PerHost } from '../../renderers/renderer.ts'
import type { Rendering, Way } from '../lib/bundle/rendering.ts'
import type { Clock } from '../lib/deployment/clock.ts'
import type { Connect } from '../lib/deployment/ssh/remote.ts'
import { access, type AccessOptions } from '../lib/deployment/trust/access.ts'
import { wallClock } from '../lib/deployment/wall-clock.ts'
import { ownHosts } from '../lib/rollout/planner-options.ts'

/** What the hosts are reached by, and whose time it is. */
export interface Reach {
  connect(ways: PerHost<Way>, options: AccessOptions): Promise<Connect>
  readonly clock: Clock
}

export const overSsh: Reach = {
  connect: (ways, options) => access(ways, options, process.env['SSH_AUTH_SOCK']),
  clock: wallClock,
}

/** For the lock: who this is, where its log is, and a word that no other run has. */
export function thisRun() {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository, GITHUB_RUN_ID: id } = process.env
  const run = [server, repository, id].includes(undefined) ? 'by hand' : `${server}/${repository}/actions/runs/${id}`
  return { owner: `${userInfo().username}@${hostname()}`, run, token: randomBytes(8).toString('hex') }
}

/** The hosts that this runs on, or goes out through. */
export function hostsBeneath(rendering: Rendering): readonly string[] {
  const addresses = Object.values(networkInterfaces()).flatMap((all) => all?.map(({ address }) => address) ?? [])
  return ownHosts(rendering, { hostname: hostname(), addresses })
}
