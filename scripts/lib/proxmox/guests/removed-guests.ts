/** Guests that were removed from the lab keep running until an administrator decides what to do with them. */
import { isConfigOfGuest } from '../../../../renderers/shared/guests/config-path.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { isNewer, type Checkout } from '../../bundle/revisions/checkout.ts'
import { readHostCommits } from '../../hosts/state/host-commits.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { PveQueryRunner } from '../pvesh.ts'
import { readGuestStorageUses, describeLentVolume, listLentVolumes, type ConfiguredGuest } from '../storage-users.ts'
import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import { listGuestStatesOnHost } from '../../hosts/state/guest-state.ts'
import { formatGuestLabel } from '../guest-kinds.ts'
import { isRecordedGuest } from './identity.ts'
import { nullForFailure } from '../../failure.ts'
import { getOwn } from '../../../../renderers/shared/collections.ts'

/**
 * Returns the notes by node. Asks only the nodes that have such a guest. A node with a newer commit gets no
 * notes, because its guests may be in a commit that has not been pulled.
 */
export async function queryRemovedGuests(
  commands: PveQueryRunner,
  facts: LabFacts,
  lab: LabRendering,
  checkout: Checkout | undefined,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const commits = readHostCommits(facts.values(), checkout)
  const nodes = [...facts.values()].filter((fact) => describeRemovedGuests(fact, lab).length > 0)
  const notes = await mapConcurrently(nodes, async (fact): Promise<readonly [string, readonly string[]]> => {
    if (checkout !== undefined && isNewer(await commits.relationTo(fact.host))) return [fact.host, []]

    const cluster = await readGuestStorageUses(commands, fact.host).catch(nullForFailure)
    return [fact.host, describeRemovedGuests(fact, lab, cluster?.guests)]
  })
  return new Map(notes)
}

/** `configured` is absent if the guests' configurations are unknown. */
function describeRemovedGuests(fact: HostFacts, lab: LabRendering, configured?: readonly ConfiguredGuest[]): string[] {
  const { host, managed, pve } = fact
  const notes: string[] = []
  for (const state of listGuestStatesOnHost(fact)) {
    const { vmid, node, knownAs, report } = state
    const { tool = null, lock = null } = report ?? {}
    if (knownAs === null || tool === null || node !== host || Object.hasOwn(lab.hosts, knownAs)) continue
    // A renamed guest is recorded under its old name until the next deployment.
    if (lab.guestOrder?.some((guest) => guest.vmid === vmid) === true) continue
    if (!isRecordedGuest(state)) continue
    for (const { volume, user } of listLentVolumes(configured ?? [], vmid))
      notes.push(describeLentVolume(`guest ${user}`, volume, knownAs))
    // A deployment says what it does with such a guest.
    if (getOwn(lab.guestsToDestroy ?? {}, knownAs)?.vmid === vmid) {
      notes.push(`${knownAs} has "destroy", but still exists; see "quorate deploy"`)
      continue
    }
    const forgetCommand = `rm /etc/pve/quorate/guests/${vmid}`
    const steps = [
      configured === undefined && 'check that no other guest uses its volumes',
      // Otherwise --purge would edit the lab's jobs and HA resources.
      managed.some(({ path }) => isConfigOfGuest(path, vmid)) && 'deploy this lab',
      lock !== null && `wait until its lock (${lock}) is gone or, if no task holds it, run "${tool} unlock ${vmid}"`,
      // --purge removes the jobs, but not the replicas (pve-guest-common, ReplicationConfig.pm).
      (pve?.nodes.length ?? 0) > 1 &&
        'remove its replication jobs, if any, with "pvesr delete JOB", and wait until "pvesr list" omits them',
      'shut it down',
      `if it is protected, run "${tool} set ${vmid} --protection 0"`,
      `once it has stopped, run "${tool} destroy ${vmid} --purge && ${forgetCommand}"`,
    ].filter((step) => step !== false)
    const what = `${knownAs} (${formatGuestLabel({ tool, vmid })}) is no longer in the lab but keeps running`
    const byKey = `To destroy it after a backup, bring guests/${knownAs}.yaml back with  destroy: ${knownAs}`
    const deletion = `${byKey}. To delete the guest and its disks: ${steps.join('; ')}`
    notes.push(`${what}. Run "${forgetCommand}" to dismiss this note. ${deletion}`)
  }
  return notes
}
