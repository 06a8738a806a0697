/** Lists the changes that wait for stopped guests. */
import type { PerHost, Renderer } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { Checkout } from '../../bundle/revisions/checkout.ts'
import type { GuestFiles } from '../../hosts/client/guest-files.ts'
import type { Session } from '../../hosts/session.ts'
import { readHostCommits } from '../../hosts/state/host-commits.ts'
import { listGuestVmids } from '../../bundle/guests/guest-vmids.ts'
import { readGuestFiles, summarizeGuestFiles } from '../../hosts/state/guest-files.ts'
import { comparePendingFiles, type PendingWork } from '../../hosts/state/unrevoked-access.ts'
import type { InspectionWithStoppedGuests, StoppedGuest } from './stopped-guests.ts'

/** An entry of `stoppedGuests` in the JSON documents. */
export interface StoppedGuestStatus extends PendingWork {
  readonly node: string
  /** The commit that was last deployed to the guest, or null if there is none or it is unknown. */
  readonly commit: string | null
}

export interface StoppedGuestWithChanges extends StoppedGuest {
  readonly status: StoppedGuestStatus
  readonly deployed: GuestFiles
  /** False if `deployed` was inferred from git. */
  readonly isRecorded: boolean
}

export interface PendingChangesInput {
  readonly target: LabRendering
  readonly renderers: readonly Renderer[]
  /** The commit that last reached all hosts, as far as this clone knows. */
  readonly deployedCommit?: string | null | undefined
  readonly checkout?: Checkout | undefined
}

/**
 * Compares the lab with the nodes' record of each stopped guest. A guest that an earlier release deployed has no record
 * yet, and is assumed to have the last deployment.
 */
export async function listPendingChanges(
  session: Session,
  input: PendingChangesInput,
  { facts, stopped }: InspectionWithStoppedGuests,
): Promise<ReadonlyMap<string, StoppedGuestWithChanges>> {
  const { target, renderers } = input
  const records = await readGuestFiles(session, target, facts, [...stopped.keys()])
  const commits = [input.deployedCommit ?? null, readHostCommits(facts.values()).newest]
  const last = records.size === stopped.size ? null : await renderFirstCommit(input, commits)
  const lastNames = new Map(last === null ? [] : [...listGuestVmids(last.lab)].map(([name, vmid]) => [vmid, name]))
  const guests = new Map<string, StoppedGuestWithChanges>()
  for (const [name, guest] of stopped) {
    const old = last?.lab.hosts[lastNames.get(guest.vmid) ?? '']
    const deployed = records.get(name) ?? summarizeGuestFiles(old, (old && last?.commit) ?? null, renderers)
    const wanted = summarizeGuestFiles(target.hosts[name], null, renderers)
    const status = { node: guest.node, commit: deployed.commit, ...comparePendingFiles(deployed, wanted, renderers) }
    guests.set(name, { ...guest, status, deployed, isRecorded: records.has(name) })
  }
  return guests
}

/** Returns the JSON key, or nothing if no guest is stopped. */
export function toStoppedGuestsKey(guests: ReadonlyMap<string, StoppedGuestWithChanges>): {
  readonly stoppedGuests?: PerHost<StoppedGuestStatus>
} {
  if (guests.size === 0) return {}
  return { stoppedGuests: Object.fromEntries([...guests].map(([name, { status }]) => [name, status])) }
}

async function renderFirstCommit(input: PendingChangesInput, commits: readonly (string | null)[]) {
  for (const commit of new Set(commits)) {
    const lab = commit === null ? null : await input.checkout?.render(commit)
    if (lab != null) return { commit, lab }
  }
  return null
}
