/** How a procedure begins: it inspects the hosts, checks that they are this lab's, and takes the lease to change them. */
import { hostsToInspect } from '../bundle/select-hosts.ts'
import type { ChangingCommand } from '../hosts/open-work/rules.ts'
import { inspectHostsConcurrently, inspectLabHosts, type LabInspection } from '../hosts/state/survey.ts'
import { refuseIfPreflightCheckFails } from '../deploy/preflight.ts'
import type { OwnershipRequest } from '../deploy/refusals/outdated-checkout.ts'
import type { Hosts } from '../hosts/hosts.ts'
import type { LabFacts } from '../hosts/state/facts.ts'
import {
  withLease,
  unfinishedDeploymentError,
  type LeaseRequest,
  type LeaseOptions,
} from '../hosts/lease/with-lease.ts'
import { listOpenWork, type OpenWork } from '../hosts/open-work/list.ts'
import { listUninspectedGroupMembers, findStoppedGuests, type StoppedGuest } from '../proxmox/guests/stopped-guests.ts'

export interface InspectedHosts extends Hosts {
  /** Those of the hosts that have answered. */
  readonly facts: LabFacts
  readonly stopped: ReadonlyMap<string, StoppedGuest>
  readonly openWork: readonly OpenWork[]
  /** Short for reporting a "progress" event. */
  reportProgress(host: string, detail: string): void
}

interface ProcedureRequest extends LeaseRequest, OwnershipRequest {
  /** Null for a command that only reads. */
  readonly command: ChangingCommand | null
  /** The hosts not to inspect. */
  readonly without: readonly string[]
}

/** With `apply`, `work` runs under the lease, and its facts were read under the lease. */
export async function withInspectedHosts<T>(
  hosts: Hosts,
  request: ProcedureRequest,
  work: (hosts: InspectedHosts) => Promise<T>,
): Promise<T> {
  const { session } = hosts
  const { target, command, without } = request
  const names = hostsToInspect(target).filter((host) => !without.includes(host))
  const inspectSome = (some: readonly string[]) => inspectHostsConcurrently(session, { ...target, hosts: {} }, some)
  const inspect = async () => {
    const found = await inspectLabHosts(session, target, names, inspectSome)
    // Unreachable hosts need no ownership check, because they cannot be changed either.
    const pullAdvice = 'run "git pull" and try again'
    await refuseIfPreflightCheckFails('ownership', { request, facts: found.facts, command, pullAdvice })
    return found
  }
  const reportProgress = (host: string, detail: string) => hosts.report({ kind: 'progress', host, detail })
  const start = async (current: Hosts, found: LabInspection) => {
    const members = listUninspectedGroupMembers(target, found, without)
    const { facts, stopped } = await findStoppedGuests(session, target, found, members)
    return await work({ ...current, facts, stopped, openWork: listOpenWork(facts, target), reportProgress })
  }
  // This also keeps the lease off another lab's hosts.
  const first = await inspect()
  if (!request.apply) return await start(hosts, first)
  const options: LeaseOptions<LabInspection> = {
    known: first.facts,
    inspect,
    ifTimerPending: unfinishedDeploymentError,
    fence: 'on-first-use',
    toleratesNoMajority: true,
  }
  return await withLease({ ...request, ...hosts }, options, start)
}
