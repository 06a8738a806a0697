/** Finds the managed guests that answered before a run, and no longer answer at the lab's address. */
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import {
  formatSshEndpoints,
  intersectOrSubtractSshEndpoints,
  listSshRouteEndpoints,
  type SshEndpoint,
} from '../../bundle/ssh-route.ts'
import type { Breakage } from '../../engine/outcome.ts'
import { isLeftOut } from '../../engine/left-out.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { nullForFailure } from '../../failure.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { collectWrittenHosts } from '../step-writes.ts'
import { findLastingFaults, settleSeconds, type BaselineReader, type Moment } from './comparison.ts'
import type { RunScope } from './scope.ts'

interface AnsweringGuest extends Pick<HostConfigBundle, 'host' | 'way'> {
  /** The endpoints that the lab no longer has. */
  readonly oldEndpoints: readonly SshEndpoint[]
}

export const watchGuests: BaselineReader = async (run, state, scope) => {
  const guests = await listAnsweringGuests(run, state, scope)
  const written = collectWrittenHosts(state.rollout.waves.flat())

  return async (moment) => {
    const found = await mapConcurrently(guests, async (guest) => {
      if (isLeftOut(moment.run, guest.host)) return []
      if (!needsNewLogin(guest, written, moment) && (await canRunCommand(run.session, guest.host))) return []
      return await findLoginFault(moment, guest, scope)
    })
    return found.flat()
  }
}

/** A guest without files has not been inspected. It is asked only if its address changes. */
async function listAnsweringGuests(run: DeploymentRun, state: RolloutState, scope: RunScope) {
  const { target, facts, rollout, lost, previousRoutes = {} } = state
  const created = (rollout.makes ?? []).map(({ host }) => host).filter((host) => !facts.has(host))
  const skipped = new Set([...lost, ...created, ...scope.stopped])

  const guests = await mapConcurrently(Object.values(target.hosts), async ({ host, kind, way, leaves }) => {
    const isManaged = kind === 'guest' && leaves !== true && way.noLogin !== true && way.addresses.length > 0
    if (!isManaged || skipped.has(host)) return []

    const fact = facts.get(host)
    const before = listSshRouteEndpoints(fact?.manifest?.way ?? previousRoutes[host] ?? way)
    const oldEndpoints = intersectOrSubtractSshEndpoints(before, 'subtract', listSshRouteEndpoints(way))
    const guest: AnsweringGuest = { host, way, oldEndpoints }
    const isAffected = scope.affectsInfrastructure || scope.changed.has(host) || oldEndpoints.length > 0
    if (fact !== undefined) return isAffected && fact.isUncreated !== true ? [guest] : []

    const isAtRisk = way.guest !== undefined && oldEndpoints.length > 0
    return isAtRisk && (await findLoginError(run.session, host, before)) === null ? [guest] : []
  })
  return guests.flat()
}

async function findLoginFault(moment: Moment, guest: AnsweringGuest, scope: RunScope): Promise<readonly Breakage[]> {
  const { session, only } = moment.run
  const { host, way, oldEndpoints } = guest
  const mustHaveMoved = moment.isDeployed && only.length === 0
  const endpoints = [...(mustHaveMoved ? [] : oldEndpoints), ...listSshRouteEndpoints(way)]

  const [error] = await findLastingFaults(moment, {
    awaited: `${host} to answer at ${formatSshEndpoints(endpoints)}`,
    host,
    subjects: [host],
    seconds: () => settleSeconds[scope.restarted.has(host) ? 'afterRestart' : 'usual'],
    findFaults: async () => [await findLoginError(session, host, endpoints)],
  })
  if (error === undefined) return []

  const hasOldAddress = mustHaveMoved && (await findLoginError(session, host, oldEndpoints)) === null
  return [describeUnreachableGuest(guest, error, hasOldAddress)]
}

/**
 * The open connection is much cheaper than a login, but it may lead to an old address, and it outlives a change on a
 * node that blocks new ones. A guest's own step has already been confirmed over a new connection.
 */
function needsNewLogin(guest: AnsweringGuest, written: ReadonlySet<string>, { isDeployed }: Moment): boolean {
  if (guest.oldEndpoints.length > 0 || !isDeployed) return true
  return !written.has(guest.host) && guest.way.via.some((node) => written.has(node))
}

async function canRunCommand(session: Session, host: string): Promise<boolean> {
  return (await runBatchedCommands(host, session, [['true']]).catch(nullForFailure)) !== null
}

/** Returns null if one endpoint works, because the node may lack an address in one of the guest's address families. */
async function findLoginError(session: Session, host: string, endpoints: readonly SshEndpoint[]) {
  const errors: string[] = []
  for (const endpoint of endpoints) {
    const error = await session.testLogin(host, endpoint)
    if (error === null) return null
    errors.push(error.failure.what)
  }
  return errors.join('; ')
}

function describeUnreachableGuest(guest: AnsweringGuest, error: string, hasOldAddress: boolean): Breakage {
  const { host, way, oldEndpoints } = guest
  const subject = { kind: 'guest', name: host, hosts: [host], state: 'down' } as const
  const problem = `the guest ${host} does not answer at ${formatSshEndpoints(listSshRouteEndpoints(way))}`

  if (hasOldAddress) {
    const what = `${problem}, but still at ${formatSshEndpoints(oldEndpoints)}`
    const next = `reboot ${host} if it uses DHCP, and otherwise change its address on its console`
    return { ...subject, isNew: true, what, next }
  }
  const next = `check what the change does to the network and the firewall of ${host}; if it still does not answer, check on its console that it and its sshd are running, and deploy with --without ${host} until then`
  return { ...subject, what: `${problem} (${error})`, next }
}
