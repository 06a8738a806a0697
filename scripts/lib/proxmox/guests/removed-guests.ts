/** Guests that were removed from the lab keep running until an administrator decides what to do with them. */
import { isConfigOfGuest } from '../../../../renderers/shared/guests/config-path.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import type { PveQueryRunner } from '../pvesh.ts'
import { readGuestStorageUses, type ConfiguredGuest } from '../storage-users.ts'
import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import { describeLentVolume, listLentVolumes } from './disks/lent-volumes.ts'
import { formatGuestLabel, isNamedAs } from './missing-guests.ts'
import { nullForFailure } from '../../failure.ts'

/** Returns the notes by node. Asks only the nodes that have such a guest. */
export async function queryRemovedGuests(
  commands: PveQueryRunner,
  facts: LabFacts,
  lab: LabRendering,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const nodes = [...facts.values()].filter((fact) => describeRemovedGuests(fact, lab, null).length > 0)
  return new Map(
    await mapConcurrently(nodes, async (fact) => {
      const cluster = await readGuestStorageUses(commands, fact.host).catch(nullForFailure)
      return [fact.host, describeRemovedGuests(fact, lab, cluster?.guests ?? null)] as const
    }),
  )
}

/** `configured` is null if the guests' configurations are unknown. */
function describeRemovedGuests(
  { host, guests = [], managed, pve }: HostFacts,
  { hosts, guestOrder = [] }: LabRendering,
  configured: readonly ConfiguredGuest[] | null,
): readonly string[] {
  return guests.flatMap(({ vmid, recordedName, node, tool, name, lock }) => {
    if (recordedName === null || tool === null || node !== host || Object.hasOwn(hosts, recordedName)) return []
    // A renamed guest is recorded under its old name until the next deployment.
    if (guestOrder.some((guest) => guest.vmid === vmid)) return []
    // The record outlasts a destroyed guest, and Proxmox VE suggests its VMID for the next one.
    if (!isNamedAs(name, vmid, recordedName)) return []
    const forgetCommand = `rm /etc/pve/quorate/guests/${vmid}`
    const steps = [
      configured === null && 'check that no other guest uses its volumes',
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
    const what = `${recordedName} (${formatGuestLabel({ tool, vmid })}) is no longer in the lab but keeps running`
    return [
      ...listLentVolumes(configured ?? [], vmid).map(({ volume, user }) =>
        describeLentVolume(`guest ${user}`, volume, recordedName),
      ),
      `${what}. Run "${forgetCommand}" to dismiss this note. To delete the guest and its disks: ${steps.join('; ')}`,
    ]
  })
}
