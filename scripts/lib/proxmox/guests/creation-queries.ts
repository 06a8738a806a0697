/** Starts the queries that the checks of new guests need, with one call for each node. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import type { Clock } from '../../clock.ts'
import type { Session } from '../../hosts/session.ts'
import { prefetchStorages, type StoragePrefetch } from '../prefetch-storages.ts'
import { cacheQueries, type PveQueryRunner } from '../pvesh.ts'
import { createQueryRunner } from '../../hosts/command-runner.ts'

export interface GuestCreationQueries {
  /** Runs each query once. */
  readonly commands: PveQueryRunner
  /** Volumes are listed for all VMIDs, so that the guests of a node share the replies. */
  readonly listsAllVmids: boolean
  readonly startedAt: number
}

/** After this time a storage may have gone offline, although the run has not touched it. */
const maxReplyAgeMs = 60_000

export function startCreationQueries(
  { session, clock }: { readonly session: Session; readonly clock: Pick<Clock, 'now'> },
  guests: readonly GuestCreationPlan[],
  hostsInRun: Pick<ReadonlySet<string>, 'has'>,
): GuestCreationQueries {
  const listsAllVmids = guests.length > 1
  const nodes = new Map<string, StoragePrefetch>()
  for (const node of guests.flatMap(({ vendorData }) => vendorData?.nodes ?? []))
    if (hostsInRun.has(node)) nodes.set(node, { volumesOf: 'none', images: [] })
  for (const { node, vmid, image } of guests) {
    const images = new Set([...(nodes.get(node)?.images ?? []), ...(image === undefined ? [] : [image.volume])])
    nodes.set(node, { volumesOf: listsAllVmids ? 'all' : vmid, images: [...images] })
  }
  const commands = cacheQueries(prefetchStorages(createQueryRunner(session), nodes))
  return { commands, listsAllVmids, startedAt: clock.now() }
}

export function areQueriesRecent({ startedAt }: GuestCreationQueries, clock: Pick<Clock, 'now'>): boolean {
  return clock.now() - startedAt < maxReplyAgeMs
}
