/** Reads the state of guests with `os: other` from Proxmox VE, because the guests themselves are never contacted. */
import { runsProxmox, type PerHost } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { asFailure, FailureError } from '../../failure.ts'
import type { HostCommandRunner } from '../../hosts/command-runner.ts'
import { listPublishedGuests, type PublishedGuest } from '../published-guests.ts'
import { refreshGuestPower, type GuestPower } from '../guest-power.ts'

export interface OtherGuestStatus {
  /** The node that has the guest now or, if there is none, the node in the lab. */
  readonly node: string
  /** "unknown" if that node does not respond or does not run Proxmox VE. */
  readonly state: 'running' | 'stopped' | 'missing' | 'unknown'
  /** QEMU's run state if the VM is on but halted, for example "paused". */
  readonly runState?: string
  /** Why the state is unknown, if the node runs Proxmox VE and has not answered. */
  readonly why?: string
}

export interface GuestState extends Omit<OtherGuestStatus, 'state' | 'why'> {
  readonly name: string
  readonly isInLab: boolean
  readonly state: OtherGuestStatus['state'] | 'template'
}

export function toGuestState({ isRunning, hasUnknownStatus, runState }: GuestPower): Omit<OtherGuestStatus, 'node'> {
  const state = hasUnknownStatus === true ? 'unknown' : isRunning ? 'running' : 'stopped'
  return { state, ...(runState !== undefined && { runState }) }
}

/** Asks about those that are not in `table`, and each guest's own node first, because the nodes may not form a cluster. */
export async function queryOtherGuestStatus(
  commands: HostCommandRunner,
  { hosts }: LabRendering,
  names: readonly string[],
  table: readonly GuestState[],
): Promise<PerHost<OtherGuestStatus>> {
  const replies = new Map<string, Promise<readonly PublishedGuest[] | FailureError>>()
  const vmids = names.map((name) => hosts[name]?.vmid)
  const listGuests = async (node: string) => {
    const guests = (await listPublishedGuests(commands, node)).filter(({ vmid }) => vmids.includes(vmid))
    return await refreshGuestPower(commands, node, guests)
  }
  const askNode = async (node: string, name: string): Promise<OtherGuestStatus | { readonly movedTo: string }> => {
    if (!runsProxmox(hosts[node])) return { node, state: 'unknown' }
    const reply = await replies.getOrInsertComputed(node, () => listGuests(node).catch(asFailure))
    if (reply instanceof FailureError) return { node, state: 'unknown', why: reply.failure.what }

    const guest = reply.find(({ vmid }) => vmid === hosts[name]?.vmid)
    if (guest === undefined) return { node, state: 'missing' }
    // The cluster's list keeps a dead node's guests running for five minutes (pmxcfs 9.1.6).
    return guest.node === node ? { node, ...toGuestState(guest) } : { movedTo: guest.node }
  }
  const follow = async (node: string, name: string): Promise<OtherGuestStatus> => {
    const first = await askNode(node, name)
    if (!('movedTo' in first)) return first
    const second = await askNode(first.movedTo, name)
    return 'movedTo' in second ? { node: second.movedTo, state: 'unknown' } : second
  }
  const query = async (name: string): Promise<OtherGuestStatus> => {
    const row = table.find((each) => each.isInLab && each.name === name)
    if (row !== undefined) {
      const { node, state, runState } = row
      return { node, state: state === 'template' ? 'stopped' : state, ...(runState !== undefined && { runState }) }
    }
    const [labNode = '', ...others] = hosts[name]?.way.via ?? []
    const found = await follow(labNode, name)
    if (found.state !== 'unknown' || found.node !== labNode) return found
    for (const node of others) {
      // HA may have started the guest on another node.
      const moved = await follow(node, name)
      if (moved.state === 'running') return moved
    }
    return found
  }
  return Object.fromEntries(await Promise.all(names.map(async (name) => [name, await query(name)] as const)))
}
