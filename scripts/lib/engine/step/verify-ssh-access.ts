/** Verifies SSH access with new connections before and after a step that affects how a host is reached. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import {
  intersectOrSubtractSshEndpoints,
  listSshRouteEndpoints,
  formatSshEndpoints,
  type SshEndpoint,
} from '../../bundle/ssh-endpoint.ts'
import { failed, type FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'
import type { Rollout, Step, SshAccessChange } from '../../rollout/rollout.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { Session } from '../../hosts/session.ts'
import { UntrustedSshHostKeyError } from '../../ssh/connect-errors.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { pollUntil } from '../../hosts/poll-until.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { RolloutStepContext } from './context.ts'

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
    const working = [...results].filter(([, failure]) => failure === null).map(([endpoint]) => endpoint)
    const remaining = intersectOrSubtractSshEndpoints(keeps, 'intersect', working)
    if (keeps.length > 0 && remaining.length === 0)
      throw sshAccessError(
        'ssh-lockout',
        host,
        `${describeLoginFailure(host, keeps, results)}, and the step would leave no other SSH access`,
        `find out why ${host} is unreachable there and run again`,
      )
    return { host, endpoints: [...remaining, ...testableNewEndpoints(change, working)] }
  })
}

/**
 * Returns a message for each host that rejects the deployer at a required endpoint. Retries for a while, but not past
 * `until`.
 */
export async function describeUnreachableSshEndpoints(
  { session, clock }: RolloutStepContext,
  required: RequiredSshEndpoints,
  until: number,
): Promise<readonly string[]> {
  const deadline = Math.min(
    until,
    clock.now() + loginTimeoutMs * timeoutFactor(session, ...required.map(({ host }) => host)),
  )
  const problems = await mapConcurrently(required, async ({ host, endpoints }) => {
    let results: LoginResults = new Map()
    const closed = await pollUntil(clock, {
      awaited: `${host} to accept new SSH connections`,
      async poll() {
        const untested = results.size === 0 ? endpoints : failedEndpoints(results)
        results = new Map([...results, ...(await testLogins(session, host, untested))])
        return failedEndpoints(results)
      },
      isDone: ({ length }) => length === 0,
      deadline,
      pauseMs: retryIntervalMs,
    })
    return closed.length === 0 ? [] : [describeLoginFailure(host, closed, results)]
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
  const changed = Object.values(after).flatMap(({ host, way }): Step['ways'] => {
    const old = before[host]?.way
    // The addresses of a guest that quorate created are set by its node, in a step of this rollout.
    if (old === undefined || handledByStep.has(host) || way.guest !== undefined) return []
    const [nextEndpoints, oldEndpoints] = [listSshRouteEndpoints(way), listSshRouteEndpoints(old)]
    const opens = intersectOrSubtractSshEndpoints(nextEndpoints, 'subtract', oldEndpoints)
    if (opens.length === 0) return []
    return [
      {
        host,
        keeps: intersectOrSubtractSshEndpoints(nextEndpoints, 'intersect', oldEndpoints),
        opens,
        closes: intersectOrSubtractSshEndpoints(oldEndpoints, 'subtract', nextEndpoints),
        carriers: [],
      },
    ]
  })
  await mapConcurrently(changed, async (change) => {
    const results = await testLogins(session, change.host, [...change.keeps, ...change.opens, ...change.closes])
    const working = [...results].filter(([, failure]) => failure === null).map(([endpoint]) => endpoint)
    const wanted = testableNewEndpoints(change, working)
    const closed = wanted.filter((endpoint) => results.get(endpoint) !== null)
    if (closed.length === 0) return
    const next = `no step of this rollout sets up that SSH access to ${change.host}; first set it up alongside the old access (sshd, firewall and interfaces), or restore the old settings in the lab`
    throw sshAccessError('ssh-lockout', change.host, describeLoginFailure(change.host, closed, results), next)
  })
}

type LoginResults = ReadonlyMap<SshEndpoint, FailureError | null>

async function testLogins(session: Session, host: string, endpoints: readonly SshEndpoint[]): Promise<LoginResults> {
  return new Map(
    await mapConcurrently(endpoints, async (endpoint) => [endpoint, await session.testLogin(host, endpoint)] as const),
  )
}

function failedEndpoints(results: LoginResults): readonly SshEndpoint[] {
  return [...results].filter(([, failure]) => failure !== null).map(([endpoint]) => endpoint)
}

/**
 * Returns the new endpoints in the address families that are known to work from this machine, which may have no IPv6.
 * If that would leave no endpoint to test, returns all new endpoints.
 */
function testableNewEndpoints(
  { opens, keeps }: SshAccessChange,
  working: readonly SshEndpoint[],
): readonly SshEndpoint[] {
  const families = new Set(working.map(addressFamily))
  const testable = opens.filter((endpoint) => families.has(addressFamily(endpoint)))
  return testable.length === 0 && intersectOrSubtractSshEndpoints(keeps, 'intersect', working).length === 0
    ? opens
    : testable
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
