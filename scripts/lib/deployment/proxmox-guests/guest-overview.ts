/** Lists the guests of the lab and of its nodes for `status`. Changes nothing. */
import { parseGuestConfig } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { listBackups } from '../proxmox/backups.ts'
import { listClusterGuests } from '../proxmox/guests.ts'
import type { PveQueryRunner } from '../proxmox/pvesh.ts'
import { pmxcfsGuestPath, readPmxcfsFiles } from '../proxmox/read-files.ts'
import type { HostFacts } from '../state/facts.ts'
import { pmxcfsInstanceId } from '../state/pmxcfs-sharing.ts'
import { nullForFailure, toGuestState, type OtherGuestStatus } from './other-guest-status.ts'

export interface GuestOverview extends Pick<OtherGuestStatus, 'runState'> {
  readonly name: string
  readonly vmid: number
  readonly isInLab: boolean
  readonly node: string
  readonly state: OtherGuestStatus['state'] | 'template'
  /** ISO 8601. Null if no backup was found. */
  readonly lastBackup: string | null
  /** The keys that change at the guest's next start. */
  readonly pending: readonly string[]
}

/** `nodes` are the Proxmox VE nodes that have answered. The lab's guests come first. */
export async function queryGuestOverview(
  commands: PveQueryRunner,
  { guestOrder = [] }: LabRendering,
  nodes: readonly HostFacts[],
): Promise<readonly GuestOverview[]> {
  const names = nodes.map(({ host }) => host)
  const oneNodePerCluster = [...new Map(nodes.map((fact) => [pmxcfsInstanceId(fact), fact.host])).values()]
  const clusters = await mapConcurrently(oneNodePerCluster, (node) => listGuests(commands, node).catch(nullForFailure))
  const found = clusters.flatMap((guests) => guests ?? [])
  if (found.length + guestOrder.length === 0) return []
  const backups = (await listBackups(commands, names).catch(nullForFailure))?.backups ?? []
  const labGuests = guestOrder
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, vmid, node }) => {
      const state = names.includes(node) && !clusters.includes(null) ? ('missing' as const) : ('unknown' as const)
      return { vmid, node, state, pending: [], ...found.find((each) => each.vmid === vmid), name, isInLab: true }
    })
  const others = found
    .filter(({ vmid }) => !labGuests.some((each) => each.vmid === vmid))
    .toSorted((a, b) => a.vmid - b.vmid)
  return [...labGuests, ...others].map((guest) => {
    const newest = backups.find(({ vmid }) => vmid === guest.vmid)
    return { ...guest, lastBackup: newest?.createdAt ? new Date(newest.createdAt * 1000).toISOString() : null }
  })
}

async function listGuests(
  commands: PveQueryRunner,
  node: string,
): Promise<readonly Omit<GuestOverview, 'lastBackup'>[]> {
  const guests = await listClusterGuests(commands, node)
  if (guests.length === 0) return []
  const texts = await readPmxcfsFiles(commands, node, guests.map(pmxcfsGuestPath))
  return guests.map((guest) => {
    const { values, pendingKeys, bootedWith } = parseGuestConfig(texts.get(pmxcfsGuestPath(guest)) ?? '')
    return {
      name: values.get('hostname') ?? values.get('name') ?? '',
      vmid: guest.vmid,
      isInLab: false,
      node: guest.node,
      ...(values.get('template') === '1' ? { state: 'template' as const } : toGuestState(guest)),
      pending: [...pendingKeys, ...[...bootedWith.keys()].filter((key) => key.startsWith('ipconfig'))],
    }
  })
}
