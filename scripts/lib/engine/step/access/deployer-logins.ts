/** Verifies quorate's SSH access with new connections, before a rollout and around each step that affects it. */
import type { PerHost } from '../../../../../renderers/renderer.ts'
import type { HostConfigBundle, SshRoute } from '../../../bundle/rendering.ts'
import {
  intersectOrSubtractSshEndpoints,
  listSshRouteEndpoints,
  formatSshEndpoints,
  type SshEndpoint,
} from '../../../bundle/ssh-route.ts'
import { failed, mergeTraits, refused, type FailureError, type Fault } from '../../../failure.ts'
import type { FailureCode } from '../../../failure-codes.ts'
import type { Rollout, Step, SshAccessChange, HostWrite } from '../../../rollout/rollout.ts'
import { mapConcurrently } from '../../../map-concurrently.ts'
import type { Session } from '../../../hosts/session.ts'
import { UntrustedSshHostKeyError } from '../../../ssh/connect-errors.ts'
import { timeoutFactor } from '../../../bundle/timeout-factors.ts'
import { pollUntil } from '../../../hosts/poll-until.ts'
import { unique } from '../../../../../renderers/shared/collections.ts'
import type { StepContext } from '../context.ts'
import { runBatchedCommands } from '../../../hosts/probe.ts'
import { compareSshRoutes } from '../../../rollout/safety/ssh-access.ts'

/** The endpoints at which each host must accept the deployer after the step. */
export type RequiredSshEndpoints = readonly { readonly host: string; readonly endpoints: readonly SshEndpoint[] }[]

/** How long a new address or a restarted daemon may take to respond. */
const loginTimeoutMs = 10_000
const retryIntervalMs = 1000

/**
 * Returns the endpoints that must work after the step: those that work now and are kept, and those that the step opens.
 * Throws a FailureError if the step would leave no working endpoint, or if the host key at a new endpoint cannot be
 * verified.
 */
export async function sshEndpointsRequiredAfterStep(
  session: Session,
  { ways }: Pick<Step, 'ways'>,
): Promise<RequiredSshEndpoints> {
  return mapConcurrently(ways, async (change) => {
    const { host, keeps, opens, closes } = change
    const results = await testLogins(session, host, [...keeps, ...opens, ...closes])
    refuseHostKeyErrors(host, results, opens)
    const working = workingEndpoints(results)
    const remaining = intersectOrSubtractSshEndpoints(keeps, 'intersect', working)
    if (keeps.length > 0 && remaining.length === 0) {
      const what = `${describeLoginFailure(host, keeps, results)}, and the step would leave no other SSH access`
      throw sshAccessError('ssh-lockout', host, what, `find out why ${host} is unreachable there and run again`)
    }
    return { host, endpoints: [...remaining, ...testableNewEndpoints(change, working)] }
  })
}

/**
 * Returns a fault for each host that rejects the deployer at a required endpoint. Retries for a while, but not past
 * `until`. Call `session.reconnect` for the hosts after the activation, because the login that follows counts.
 */
export async function describeUnreachableSshEndpoints(
  { session, clock }: StepContext,
  required: RequiredSshEndpoints,
  until: number,
): Promise<readonly Fault[]> {
  const factor = timeoutFactor(session, ...required.map(({ host }) => host))
  const deadline = Math.min(until, clock.now() + loginTimeoutMs * factor)
  const problems = await mapConcurrently(required, async ({ host, endpoints }) => {
    let results: LoginResults = new Map()
    const closed = await pollUntil(clock, {
      awaited: `${host} to accept new SSH connections`,
      async poll() {
        const untested = results.size === 0 ? endpoints : failedEndpoints(results)
        const testLogin = results.size === 0 ? session.testLoginSinceReconnect : session.testLogin
        results = new Map([...results, ...(await testLogins({ testLogin }, host, untested))])
        return failedEndpoints(results)
      },
      isDone: ({ length }) => length === 0,
      deadline,
      pauseMs: retryIntervalMs,
    })
    if (closed.length === 0) return []
    const traits = { ...mergeTraits([...results.values()].filter((error) => error !== null)), isCutOff: true }
    return [{ text: describeLoginFailure(host, closed, results), traits }]
  })
  return problems.flat()
}

/**
 * Throws a FailureError if a step would open an SSH endpoint whose host key cannot be verified. The check needs only
 * the pinned keys, so it runs before the first step.
 */
export async function refuseEndpointsWithoutPinnedKeys(session: Session, { waves }: Rollout): Promise<void> {
  const routeChanges = waves.flat().flatMap(({ ways }) => ways.filter(({ opens }) => opens.length > 0))
  await mapConcurrently(routeChanges, async ({ host, opens }) => {
    refuseHostKeyErrors(host, await testLogins(session, host, opens), opens)
  })
}

function refuseHostKeyErrors(host: string, results: LoginResults, endpoints: readonly SshEndpoint[]): void {
  const unpinned = endpoints
    .map((endpoint) => results.get(endpoint))
    .find((failure) => failure instanceof UntrustedSshHostKeyError)
  if (unpinned !== undefined)
    throw sshAccessError(unpinned.failure.code, host, unpinned.failure.what, unpinned.failure.next)
}

/**
 * Checks the hosts whose SSH route changes in the lab without a step that sets it up. Their new endpoints must already
 * work. Throws a FailureError before any change if one does not.
 */
export async function refuseUnreachableNewSshEndpoints(
  session: Session,
  rollout: Rollout,
  before: PerHost<HostConfigBundle>,
  after: PerHost<HostConfigBundle>,
): Promise<void> {
  const handledByStep = new Set(rollout.waves.flat().flatMap(({ ways }) => ways.map(({ host }) => host)))
  await mapConcurrently(Object.values(after), async ({ host, way }) => {
    const old = before[host]?.way
    // The addresses of a guest that quorate created are set by its node, in a step of this rollout.
    if (old === undefined || handledByStep.has(host) || way.guest !== undefined) return
    const change = compareSshRoutes(host, old, way)
    if (change.opens.length === 0) return
    const results = await testLogins(session, host, [...change.keeps, ...change.opens, ...change.closes])
    const wanted = testableNewEndpoints(change, workingEndpoints(results))
    const closed = wanted.filter((endpoint) => results.get(endpoint) !== null)
    if (closed.length === 0) return
    const next = `no step of this rollout sets up that SSH access to ${host}; first set it up alongside the old access (sshd, firewall and interfaces), or restore the old settings in the lab`
    throw sshAccessError('ssh-lockout', host, describeLoginFailure(host, closed, results), next)
  })
}

type LoginResults = ReadonlyMap<SshEndpoint, FailureError | null>

async function testLogins(
  session: Pick<Session, 'testLogin'>,
  host: string,
  endpoints: readonly SshEndpoint[],
): Promise<LoginResults> {
  return new Map(
    await mapConcurrently(endpoints, async (endpoint) => [endpoint, await session.testLogin(host, endpoint)] as const),
  )
}

function failedEndpoints(results: LoginResults): readonly SshEndpoint[] {
  return [...results].filter(([, failure]) => failure !== null).map(([endpoint]) => endpoint)
}

function workingEndpoints(results: LoginResults): readonly SshEndpoint[] {
  return [...results].filter(([, failure]) => failure === null).map(([endpoint]) => endpoint)
}

/**
 * Returns the new endpoints in the address families that are known to work from this machine, which may have no IPv6.
 * If that would leave no endpoint to test, returns all new endpoints.
 */
function testableNewEndpoints(change: SshAccessChange, working: readonly SshEndpoint[]): readonly SshEndpoint[] {
  const families = new Set(working.map(addressFamily))
  const testable = change.opens.filter((endpoint) => families.has(addressFamily(endpoint)))
  const remaining = intersectOrSubtractSshEndpoints(change.keeps, 'intersect', working)
  return testable.length === 0 && remaining.length === 0 ? change.opens : testable
}

function addressFamily({ address }: SshEndpoint): 4 | 6 {
  return address.includes(':') ? 6 : 4
}

function describeLoginFailure(host: string, endpoints: readonly SshEndpoint[], results: LoginResults): string {
  const reasons = endpoints.map((endpoint) => results.get(endpoint)?.failure.what ?? '')
  return `quorate cannot log in to ${host} at ${formatSshEndpoints(endpoints)} (${unique(reasons).join('; ')})`
}

function sshAccessError(code: FailureCode, host: string, what: string, next: string): FailureError {
  return failed(code, host, { what, now: 'this change was not applied', next })
}

/**
 * Matches the files that configure or start sshd, such as /etc/ssh/sshd_config.d/lab.conf or
 * /etc/systemd/system/ssh.socket.d/port.conf.
 */
const sshdPathPattern = /\/ssh[./]/

interface SshdProblem {
  readonly host: string
  readonly what: string
  /** Instructions for fixing the problem on the host. */
  readonly fix: string
}

/**
 * Checks the new SSH ports and users that an administrator must set up by hand, because no step changes the host's sshd.
 * Throws a FailureError (exit 4) before the first step, with instructions per host. Ports are checked on the host
 * itself, because a step may open a port that a firewall blocks now. `before` holds the previous SSH routes, including
 * those of hosts that were never deployed to.
 */
export async function refuseLoginsThatSshdWouldReject(
  session: Session,
  { waves }: Rollout,
  before: PerHost<SshRoute>,
  after: PerHost<HostConfigBundle>,
): Promise<void> {
  const writes = waves.flat().flatMap((step) => step.writes)
  const changed = new Set(writes.filter(changesSshd).map(({ host }) => host))
  const found = await mapConcurrently(Object.values(after), async (bundle) => {
    const old = before[bundle.host]
    if (old === undefined || old.noLogin === true || changed.has(bundle.host)) return []
    return [...(await checkNewPorts(session, bundle, old)), ...(await checkNewUser(session, bundle, old))]
  })
  const all = found.flat()
  if (all.length === 0) return
  const groupHostsByText = (key: 'what' | 'fix') =>
    unique(all.map((item) => item[key])).map((text) => {
      const hosts = all.filter((item) => item[key] === text).map(({ host }) => host)
      return `on ${hosts.join(', ')}: ${text}`
    })
  throw refused('ssh-lockout', unique(all.map(({ host }) => host)).join(', '), {
    what: `the lab changes how quorate logs in, but no step of this rollout reconfigures sshd; ${groupHostsByText('what').join('; ')}`,
    next: `${groupHostsByText('fix').join('; ')}; then deploy again`,
  })
}

function changesSshd({ changes }: HostWrite): boolean {
  return changes.some(({ path, stays }) => stays !== true && sshdPathPattern.test(path))
}

/** sshd listens on every port named in any of its files, and on 22 only if none is named (sshd_config(5), Port). */
async function checkNewPorts(session: Session, bundle: HostConfigBundle, old: SshRoute): Promise<SshdProblem[]> {
  const { host, way } = bundle
  const listPorts = (route: SshRoute) => unique(listSshRouteEndpoints(route).map(({ port }) => port))
  const oldPorts = listPorts(old)
  const newPorts = listPorts(way).filter((port) => !oldPorts.includes(port))
  const queries = newPorts.map((port) => ['ss', '-Hltn', `sport = :${port}`])
  const results = await runBatchedCommands(host, session, queries)
  const closed = newPorts.filter((_, index) => results[index]?.exit === 0 && results[index].stdout.trim() === '')
  if (closed.length === 0) return []
  const lines = [...oldPorts, ...newPorts].map((port) => String.raw`Port ${port}\n`).join('')
  // Ubuntu generates ssh.socket, which owns the ports, from sshd's configuration.
  const restart =
    bundle.os === 'ubuntu'
      ? 'systemctl daemon-reload && systemctl try-restart ssh.socket ssh.service'
      : 'systemctl restart ssh.service'
  const fix = `printf '${lines}' >/etc/ssh/sshd_config.d/ports.conf && ${restart}`
  return [{ host, what: `nothing listens on port ${closed.join(', ')}`, fix }]
}

/** Tries the new user at an endpoint where the previous user can log in. */
async function checkNewUser(session: Session, { host, way }: HostConfigBundle, old: SshRoute): Promise<SshdProblem[]> {
  const oldEndpoints = listSshRouteEndpoints(old)
  const user = listSshRouteEndpoints(way)[0]?.user
  const before = oldEndpoints[0]?.user
  if (user === undefined || before === undefined || user === before) return []
  for (const endpoint of oldEndpoints) {
    if ((await session.testLogin(host, endpoint)) !== null) continue
    const loginFailure = await session.testLogin(host, { ...endpoint, user })
    if (loginFailure === null) return []
    const sudoHint =
      user === 'root' ? '' : `, and add "${user} ALL=(root) NOPASSWD: /bin/sh -s" to /etc/sudoers.d/quorate`
    const fix = `copy the key from ~${before}/.ssh/authorized_keys to ~${user}/.ssh/authorized_keys${sudoHint}`
    return [{ host, what: `${user} cannot log in with the key that works for ${before}`, fix }]
  }
  return []
}
