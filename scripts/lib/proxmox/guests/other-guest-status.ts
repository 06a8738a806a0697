/** Reads the state of guests with `os: other` from Proxmox VE, because the guests themselves are never contacted. */
import { runsProxmox, type PerHost } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { nullForFailure } from '../../failure.ts'
import type { HostCommandRunner } from '../../hosts/command-runner.ts'
import { listClusterGuests, type GuestSummary } from '../guests.ts'
import { refreshGuestPower, type GuestPower } from '../guest-power.ts'

export interface OtherGuestStatus {
  /** The node that has the guest now or, if there is none, the node in the lab. */
  readonly node: string
  /** "unknown" if that node does not respond or does not run Proxmox VE. */
  readonly state: 'running' | 'stopped' | 'missing' | 'unknown'
  /** QEMU's run state if the VM is on but halted, for example "paused". */
  readonly runState?: string
}

export interface GuestState extends Omit<OtherGuestStatus, 'state'> {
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
  const replies = new Map<string, Promise<readonly GuestSummary[] | null>>()
  const vmids = names.map((name) => hosts[name]?.vmid)
  const listGuests = async (node: string) => {
    const guests = (await listClusterGuests(commands, node)).filter(({ vmid }) => vmids.includes(vmid))
    return await refreshGuestPower(commands, node, guests)
  }
  const queryNode = (node: string) => {
    if (!runsProxmox(hosts[node])) return Promise.resolve(null)
    const reply = replies.get(node) ?? listGuests(node).catch(nullForFailure)
    replies.set(node, reply)
    return reply
  }
  const query = async (name: string): Promise<OtherGuestStatus> => {
    const row = table.find((each) => each.isInLab && each.name === name)
    if (row !== undefined) {
      const { node, state, runState } = row
      return { node, state: state === 'template' ? 'stopped' : state, ...(runState !== undefined && { runState }) }
    }
    const [labNode = '', ...others] = hosts[name]?.way.via ?? []
    const find = async (node: string) => (await queryNode(node))?.find(({ vmid }) => vmid === hosts[name]?.vmid)
    const found = await find(labNode)
    if (found !== undefined) return { node: found.node, ...toGuestState(found) }
    if ((await queryNode(labNode)) !== null) return { node: labNode, state: 'missing' }
    for (const node of others) {
      // HA may have started the guest on another node.
      const moved = await find(node)
      if (moved?.isRunning === true) return { node: moved.node, ...toGuestState(moved) }
    }
    return { node: labNode, state: 'unknown' }
  }
  return Object.fromEntries(await Promise.all(names.map(async (name) => [name, await query(name)] as const)))
}
