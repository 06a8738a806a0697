/** Finds the guests that the nodes have, and how far the restore of the others has got. */
import { runsProxmox } from '../../../../renderers/renderer.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { listClusterGuests, type GuestSummary } from '../../proxmox/guests.ts'
import { pmxcfsInstanceId } from '../../hosts/state/pmxcfs-sharing.ts'
import { adviseOnDownHosts, listOpenWork } from '../../hosts/open-work/list.ts'
import { inspectHostsConcurrently } from '../../hosts/state/survey.ts'
import { refuseUnreachableHosts } from '../../hosts/state/readiness.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import { indexGuestStates, isRestoreUnfinished, type GuestState } from '../../hosts/state/guest-state.ts'
import type { RestoreContext } from './request.ts'
import { findReplacedGuests, type ReplacedGuest } from '../../proxmox/guests/identity.ts'
import type { DestructionRecord } from '../../hosts/client/destructions.ts'
import { listFormerlyDestroyedGuests } from '../../hosts/open-work/destructions.ts'

export interface GuestWhereabouts {
  readonly guest: OrderedGuest
  /** The node that has a guest with its VMID, or null. */
  readonly node: string | null
  readonly state: GuestState | undefined
  /** Set if the guest on `node` is another one. */
  readonly replaced?: ReplacedGuest | undefined
  /** Set if quorate has destroyed the guest, and has not given it back its pool, permissions and jobs. */
  readonly destruction?: DestructionRecord | undefined
}

export interface GuestSurvey {
  /** The nodes that have answered. */
  readonly nodes: readonly string[]
  /** The lab's guests, in the order in which they are restored. */
  readonly guests: readonly GuestWhereabouts[]
  /** The guests on the nodes that no rebuild has put there. */
  readonly foreign: readonly GuestSummary[]
}

/** Throws a FailureError if a node does not answer and is not in `without`, because it may have the guests. */
export async function surveyGuests(
  { session, commands, target }: Pick<RestoreContext, 'session' | 'commands' | 'target'>,
  without: readonly string[],
  command: 'restore' | 'rebuild',
): Promise<GuestSurvey> {
  const nodes = Object.keys(target.hosts).filter((host) => runsProxmox(target.hosts[host]) && !without.includes(host))
  const inspection = await inspectHostsConcurrently(session, { ...target, hosts: {} }, nodes)
  const remedies = adviseOnDownHosts(listOpenWork(inspection.facts, target), inspection.unreachable.keys())
  refuseUnreachableHosts({ ...inspection, remedies }, target, without, command)
  const oneNodePerCluster = new Map([...inspection.facts.values()].map((fact) => [pmxcfsInstanceId(fact), fact.host]))
  const clusters = await mapConcurrently([...oneNodePerCluster.values()], (node) => listClusterGuests(commands, node))
  const existing = clusters.flat()
  const states = indexGuestStates(inspection.facts)
  const replaced = new Map(findReplacedGuests(inspection.facts, target).map((each) => [each.name, each]))
  const destroyed = listFormerlyDestroyedGuests(inspection.facts, target).filter(
    ({ destruction }) => destruction.stage === 'destroyed',
  )
  const guests = (target.guestOrder ?? []).map((guest) => {
    const state = states.get(guest.vmid)
    const node = existing.find(({ vmid }) => vmid === guest.vmid)?.node ?? state?.node ?? null
    const destruction = destroyed.find((each) => each.guest === guest)?.destruction.record
    return { guest, node, state, replaced: replaced.get(guest.name), destruction }
  })
  return { nodes, guests, foreign: existing.filter(({ vmid }) => states.get(vmid)?.recovery?.isRebuild !== true) }
}

export function needsRestore({ node, state }: GuestWhereabouts): boolean {
  return node === null || isRestoreUnfinished(state)
}
