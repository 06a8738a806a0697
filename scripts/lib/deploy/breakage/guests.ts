/** Finds the managed guests that answered before a run, and no longer answer at the lab's address. */
import { parsePveSections } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { haResourcesPath } from '../../bundle/guests/withhold-guests.ts'
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import {
  formatSshEndpoints,
  intersectOrSubtractSshEndpoints,
  listSshRouteEndpoints,
  type SshEndpoint,
} from '../../bundle/ssh-route.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import type { Breakage, DeployOutcome } from '../../engine/outcome.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { nullForFailure } from '../../failure.ts'
import { doublingPauses, pollUntil } from '../../hosts/poll-until.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import { listGuestVmids } from '../../hosts/state/guest-files.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { writtenHosts } from '../../rollout/rollout.ts'

export interface AnsweringGuest extends Pick<HostConfigBundle, 'host' | 'way'> {
  /** The endpoints that the lab no longer has. */
  readonly oldEndpoints: readonly SshEndpoint[]
}

/** A guest without files has not been inspected. It is asked only if its address changes. */
export async function listAnsweringGuests(run: DeploymentRun, state: RolloutState): Promise<readonly AnsweringGuest[]> {
  const { target, facts, rollout, lost, previousRoutes = {} } = state
  const created = (rollout.makes ?? []).map(({ host }) => host).filter((host) => !facts.has(host))
  const skipped = new Set([...lost, ...created, ...listGuestsStoppedByLab(target)])

  const guests = await mapConcurrently(Object.values(target.hosts), async ({ host, kind, way, leaves }) => {
    const isManaged = kind === 'guest' && leaves !== true && way.noLogin !== true && way.addresses.length > 0
    if (!isManaged || skipped.has(host)) return []

    const fact = facts.get(host)
    const before = listSshRouteEndpoints(fact?.manifest?.way ?? previousRoutes[host] ?? way)
    const oldEndpoints = intersectOrSubtractSshEndpoints(before, 'subtract', listSshRouteEndpoints(way))
    const guest = { host, way, oldEndpoints }
    if (fact !== undefined) return fact.isUncreated === true ? [] : [guest]

    const isAtRisk = way.guest !== undefined && oldEndpoints.length > 0
    return isAtRisk && (await findLoginError(run.session, host, before)) === null ? [guest] : []
  })
  return guests.flat()
}

/** Only the lab's HA state counts. A guest that is merely found stopped may have been stopped by a faulty step. */
function listGuestsStoppedByLab(target: LabRendering): readonly string[] {
  const files = Object.values(target.hosts).flatMap(({ parts }) => parts.flatMap((part) => part.files))
  const texts = files.flatMap(({ path, entries = {} }) => (path === haResourcesPath ? Object.values(entries) : []))
  const stopped = texts
    .flatMap(parsePveSections)
    .filter(({ value }) => ['stopped', 'disabled'].includes(value('state')))

  const vmids = new Set(stopped.map(({ id }) => Number(id)))
  return [...listGuestVmids(target)].filter(([, vmid]) => vmids.has(vmid)).map(([name]) => name)
}

export async function findUnreachableGuests(
  run: DeploymentRun,
  guests: readonly AnsweringGuest[],
  outcome: DeployOutcome,
  graceSeconds: number,
): Promise<readonly Breakage[]> {
  const { session, clock } = run
  const written = new Set(run.progress.rollout?.waves.flat().flatMap(writtenHosts))
  const isLabDeployed = outcome.failure === null && run.only.length === 0
  const start = clock.now()

  const found = await mapConcurrently(guests, async (guest) => {
    const { host, way, oldEndpoints } = guest
    if (!needsNewLogin(guest, written, outcome) && (await canRunCommand(session, host))) return []

    const endpoints = [...(isLabDeployed ? [] : oldEndpoints), ...listSshRouteEndpoints(way)]
    const error = await pollUntil(clock, {
      awaited: `${host} to answer at ${formatSshEndpoints(endpoints)}`,
      poll: () => findLoginError(session, host, endpoints),
      isDone: (result) => result === null,
      deadline: start + graceSeconds * 1000 * timeoutFactor(session, host),
      pauseMs: doublingPauses(500, 4000),
    })
    if (error === null) return []

    const hasOldAddress = isLabDeployed && (await findLoginError(session, host, oldEndpoints)) === null
    return [describeUnreachableGuest(guest, error, hasOldAddress)]
  })
  return found.flat()
}

/**
 * The open connection is much cheaper than a login, but it may lead to an old address, and it outlives a change on a
 * node that blocks new ones. A guest's own step has already been confirmed over a new connection.
 */
function needsNewLogin(guest: AnsweringGuest, written: ReadonlySet<string>, { failure }: DeployOutcome): boolean {
  if (guest.oldEndpoints.length > 0 || failure !== null) return true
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
    return { ...subject, what, next: `reboot ${host} if it uses DHCP, and otherwise change its address on its console` }
  }
  const next = `check that ${host} is running, and check its network and sshd on its console; until it answers, deploy with --without ${host}`
  return { ...subject, what: `${problem} (${error})`, next }
}
