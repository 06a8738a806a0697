/** Finds out which guests the nodes have, and how far the recovery of the others has got. Changes nothing. */
import { runsProxmox } from '../../../../renderers/renderer.ts'
import { refused } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { listClusterGuests, type PveClusterGuestSummary } from '../../proxmox/guests.ts'
import { pmxcfsInstanceId } from '../../hosts/state/pmxcfs-sharing.ts'
import { collectRecoveries, unfinishedStates } from '../../hosts/open-work/list.ts'
import { inspectHostsConcurrently } from '../../hosts/state/survey.ts'
import { refuseUnreachableHosts } from '../../hosts/state/readiness.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { GuestWhereabouts } from './plan-restore.ts'
import type { RestoreContext } from './restore-context.ts'

export interface GuestSurvey {
  /** The nodes that have answered. */
  readonly nodes: readonly string[]
  /** The lab's guests, in the order in which they are restored. */
  readonly guests: readonly GuestWhereabouts[]
  /** The guests on the nodes that no rebuild has put there. */
  readonly foreign: readonly PveClusterGuestSummary[]
}

/** Throws a FailureError if a node does not answer and is not in `without`, because it may have the guests. */
export async function surveyGuests(
  { session, commands, target }: Pick<RestoreContext, 'session' | 'commands' | 'target'>,
  without: readonly string[],
  command: 'restore' | 'rebuild',
): Promise<GuestSurvey> {
  const nodes = Object.keys(target.hosts).filter((host) => runsProxmox(target.hosts[host]) && !without.includes(host))
  const inspection = await inspectHostsConcurrently(session, { ...target, hosts: {} }, nodes)
  refuseUnreachableHosts(inspection, target, without, command)
  const oneNodePerCluster = new Map([...inspection.facts.values()].map((fact) => [pmxcfsInstanceId(fact), fact.host]))
  const existing = (
    await mapConcurrently([...oneNodePerCluster.values()], (node) => listClusterGuests(commands, node))
  ).flat()
  const recoveries = collectRecoveries(inspection.facts)
  const guests = (target.guestOrder ?? []).map((guest) => {
    const recovery = recoveries.get(guest.vmid)
    return {
      guest,
      node: existing.find(({ vmid }) => vmid === guest.vmid)?.node ?? recovery?.node ?? null,
      record: recovery?.record,
    }
  })
  return { nodes, guests, foreign: existing.filter(({ vmid }) => recoveries.get(vmid)?.record.isRebuild !== true) }
}

export function needsRestore({ node, record }: GuestWhereabouts): boolean {
  return node === null || (record !== undefined && unfinishedStates.includes(record.state))
}

export function refuseForeignGuests({ foreign }: GuestSurvey): void {
  if (foreign.length === 0) return
  throw refused('node-has-guests', unique(foreign.map(({ node }) => node)).join(', '), {
    what: `a rebuild needs freshly installed nodes, but these have guests: ${foreign.map(({ vmid, node }) => `${vmid} on ${node}`).join(', ')}`,
    next: 'for single guests run "quorate restore GUEST", for a dead node "quorate replace NODE", and to test the backups "quorate restore-test"',
  })
}
