/** Guests that are to live on when their node dies: who may start them, and what HA and the copies of their disks have to be for that. */
import { serviceOf, type Lab } from '../../renderer.ts'
import type { Ha } from '../definition.ts'
import { shapeOf, type MadeGuest } from '../guests/guest-shape.ts'
import { guestsOf, type Guest } from '../guests/guests-of.ts'
import { proxmoxNodes } from '../nodes.ts'
import type { ProxmoxService } from '../schema.ts'
import { isSharedStorage } from '../storage.ts'

export interface Survivor {
  readonly host: Guest
  readonly lossMinutes: number
  /** How fast its disks are copied. MB/s. */
  readonly rate: number
  /** That of its disks; null where the lab does not say it. */
  readonly storage: string | null
  /** Nodes that may run it, sorted: they have the storage, and all of its networks. */
  readonly nodes: readonly string[]
  /** Its disks are where all of these nodes see them. */
  readonly isShared: boolean
}

/** Shorter than the shortest promise: what is lost is the interval, the copying and the wait for other guests' copies. */
const intervals = [1, 2, 3, 4, 5, 6, 10, 12, 15, 20, 30] as const
/** In MB/s. The votes of the cluster may go over the same line. */
export const unsaidBandwidth = 10

export function survivors(lab: Lab): readonly Survivor[] {
  const service = serviceOf<ProxmoxService>(lab, 'proxmox')
  if (service === null) return []
  return guestsOf(lab, Object.keys(lab.hosts)).flatMap((host) => {
    const { lossMinutes } = host.guest
    if (lossMinutes === undefined) return []
    const storage = storageOf(lab, host, service)
    const known = storage === null ? undefined : service.storage?.[storage]
    const placed = placementOf(host.name, service.ha)
    const nodes = proxmoxNodes(lab).filter(
      ({ name, addresses }) =>
        (known?.nodes ?? [name]).includes(name) &&
        (placed?.only !== true || Object.hasOwn(placed.nodes, name)) &&
        Object.keys(host.addresses).every((network) => Object.hasOwn(addresses, network)),
    )
    const names = nodes.map(({ name }) => name).toSorted()
    const rate = service.datacenter?.bandwidth ?? unsaidBandwidth
    return [{ host, lossMinutes, rate, storage, nodes: names, isShared: known !== undefined && isSharedStorage(known) }]
  })
}

/** What services/proxmox.yaml says, with those in HA's care of whom only their own files say it. */
export function withSurvivors(lab: Lab, service: ProxmoxService): ProxmoxService {
  const own = survivors(lab).filter(({ nodes }) => nodes.length > 0)
  if (own.length === 0) return service
  const { resources = {}, placement = {} } = service.ha ?? {}
  const more = own.map(({ host }) => [host.name, resources[host.name] ?? {}] as const)
  // Strictly: HA would also choose a node without a copy, and give the guest up there (pve-ha-manager 5.2.0, Manager.pm). All alike, so that it stays where it was started.
  const places = own
    .filter(({ host }) => placementOf(host.name, service.ha) === undefined)
    .map(({ host, nodes }) => {
      const equal = Object.fromEntries(nodes.map((name) => [name, 0]))
      return [`survives-${host.name}`, { guests: [host.name], nodes: equal, only: true }] as const
    })
  const ha = {
    resources: { ...resources, ...Object.fromEntries(more) },
    placement: { ...placement, ...Object.fromEntries(places) },
  }
  return { ...service, ha }
}

/**
 * The nodes that have its disks, in MB/s how fast they get them, and how often: "pve1,pve2 rate=10 schedule=…". Its own node is among them, for the guest moves, and its
 * copies go the other way then. Null where none are made.
 */
export function copiesOf({ nodes, isShared, lossMinutes, rate }: Survivor): string | null {
  if (isShared || nodes.length < 2) return null
  const interval = intervals.findLast((each) => each <= lossMinutes / 2) ?? 1
  return `${nodes.join(',')} rate=${rate} schedule=*/${interval}`
}

export function placementOf(guest: string, ha: Ha | undefined) {
  return Object.values(ha?.placement ?? {}).find(({ guests }) => guests.includes(guest))
}

function storageOf(lab: Lab, host: Guest, { ha }: ProxmoxService): string | null {
  const said = ha?.resources[host.name]?.storage
  if (said !== undefined) return said
  return host.guest.create === undefined ? null : shapeOf(lab, host as MadeGuest).storage
}
