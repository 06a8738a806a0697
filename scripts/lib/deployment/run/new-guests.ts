/**
 * Creates a run's new guests, each just before the first step that writes to it. Guests without a step are created at
 * the end.
 */
import pLimit, { type LimitFunction } from 'p-limit'
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { FailureError } from '../../failure.ts'
import { createLookupOfGuestsNeededByWrites } from '../../rollout/steps/new-guests.ts'
import type { Step } from '../../rollout/rollout.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { createAndStartGuest, stopUnusedNewGuest } from '../proxmox-guests/create-guest.ts'
import { writeMissingVendorFiles } from '../proxmox-guests/vendor-files.ts'
import { isHostSelectedByOnlyOption } from '../host-selection.ts'
import { installMissingPackages } from '../packages/install-packages.ts'
import type { HostFacts } from '../state/facts.ts'
import { refuseHostsNotReadyToDeploy, inspectHostsConcurrently } from '../state/survey.ts'
import type { RolloutState } from '../step/rollout-state.ts'
import type { LockedDeploymentRun } from './run.ts'
import { refuseAfterTimeLimit } from './time-limit.ts'

export interface GuestCreator {
  /**
   * Creates the guests that the step writes to, and returns the updated rollout state. Throws a FailureError if one
   * cannot be created.
   */
  prepareStep(step: Pick<Step, 'writes'>, state: RolloutState): Promise<RolloutState>
  /** Creates the guests that no step writes to. */
  createRemaining(): Promise<void>
  /**
   * Stops the guests that were created for a step but ended up with no files. `isEmpty` returns whether everything on a
   * host was rolled back.
   */
  stopEmpty(isEmpty: (host: string) => boolean): Promise<void>
}

export function createGuestsOnDemand(run: LockedDeploymentRun, state: RolloutState): GuestCreator {
  const missingGuests = [...state.facts.values()].filter(
    (fact) => fact.unmade === true && isHostSelectedByOnlyOption(run, fact.host),
  )
  const requiredGuests = createLookupOfGuestsNeededByWrites(state.target.guests ?? {})
  const created = new Map<string, Promise<HostFacts>>()
  // One guest at a time per node, because Proxmox VE unpacks a template at full speed. Two at once would be slower and
  // would affect running guests.
  const nodeQueues = new Map<string, LimitFunction>()
  const create = (host: string): Promise<HostFacts> => {
    const guest = resolveGuestNode(state, host)
    const queue = nodeQueues.get(guest.node) ?? pLimit(1)
    nodeQueues.set(guest.node, queue)
    const facts = created.get(host) ?? queue(() => createAndInspectGuest(run, state, host, guest))
    created.set(host, facts)
    return facts
  }
  return {
    async prepareStep({ writes }, current) {
      const hosts = requiredGuests(writes).filter((host) => missingGuests.some((fact) => fact.host === host))
      if (hosts.length === 0) return current
      const fresh = await mapConcurrently(hosts, async (host) => [host, await create(host)] as const)
      return { ...current, facts: new Map([...current.facts, ...fresh]) }
    },
    async createRemaining() {
      await mapConcurrently(missingGuests, ({ host }) => create(host))
      await writeMissingVendorFiles(run.session, state.facts, state.target.guests ?? {})
    },
    async stopEmpty(isEmpty) {
      // A guest with `os: other` is complete without files, and its installer may be running.
      const unused = [...created.keys()].filter((host) => state.target.hosts[host]?.os !== 'other' && isEmpty(host))
      await mapConcurrently(unused, async (host) => {
        // If the guest was not created or cannot be stopped, the next run detects its state.
        await (created.get(host) as Promise<HostFacts>)
          .then(() => stopUnusedNewGuest(run, host, resolveGuestNode(state, host)))
          .catch(ignoreFailureError)
      })
    },
  }
}

function ignoreFailureError(error: unknown): void {
  if (!(error instanceof FailureError)) throw error
}

/** If an earlier run started to create the guest on some node, that node is used. */
function resolveGuestNode({ target, facts }: RolloutState, host: string): GuestCreationPlan {
  const guest = target.guests?.[host]
  if (guest === undefined) throw new Error(`there is no creation plan for ${host}`)
  return { ...guest, node: findGuestNode(facts, guest) ?? guest.node }
}

function findGuestNode(facts: RolloutState['facts'], { vmid }: GuestCreationPlan): string | null {
  const statuses = [...facts.values()].flatMap(({ guests = [] }) => guests)
  return statuses.find((status) => status.vmid === vmid && status.node !== null)?.node ?? null
}

async function createAndInspectGuest(
  run: LockedDeploymentRun,
  state: RolloutState,
  host: string,
  guest: GuestCreationPlan,
): Promise<HostFacts> {
  refuseAfterTimeLimit(run, `creating ${host}`)
  if (!state.facts.has(guest.node)) {
    const next = `bring ${guest.node} back online, or assign ${host} to another node`
    throw new FailureError(
      {
        code: 'node-excluded',
        what: `${host} should be created on ${guest.node}, which is not part of this run`,
        where: host,
        now: 'the guest was not created',
        next,
      },
      4,
    )
  }
  await createAndStartGuest(run, host, guest, findGuestNode(state.facts, guest) !== null, state.facts)
  if (state.target.hosts[host]?.os === 'other') return state.facts.get(host) as HostFacts
  // Prevents older runs from writing to the newly added host.
  await run.raiseFence(host)
  const installed = await installMissingPackages(run, state.target, host)
  if (installed !== null) run.progress.installed.push(installed)
  const inspection = await inspectHostsConcurrently(run.session, state.target, [host])
  refuseHostsNotReadyToDeploy(inspection, state.target, [])
  return inspection.facts.get(host) as HostFacts
}
