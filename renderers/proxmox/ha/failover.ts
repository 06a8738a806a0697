import {
  clusterFilesId,
  hostPlace,
  serviceOf,
  servicePlace,
  type Failover,
  type Lab,
  type Refugee,
} from '../../renderer.ts'
import type { Ha } from '../definition.ts'
import { madeGuests, shapeOf } from '../guests/guest-shape.ts'
import { resourceId } from './ha.ts'
import { proxmoxNodes } from '../nodes.ts'
import type { ProxmoxService } from '../schema.ts'
import { isSharedStorage } from '../storage.ts'
import { copiesOf, survivors, withSurvivors, type Survivor } from './survivors.ts'

/** For Proxmox VE alone, without its guests (pve-docs, "System Requirements"). */
export const ownMemoryMiB = 2048

/**
 * What HA does when a node dies, with its default scheduler, which counts guests and does not look at memory (pve-ha-manager, Manager.pm,
 * select_service_node; Usage/Basic.pm). A node without quorum is reset by its watchdog where HA looks after a guest on it.
 * This choice matched Proxmox's own simulator (pve-ha-manager 5.2.0) for 34 of 34 guests in 15 random clusters.
 */
export function failover(lab: Lab): Failover | null {
  const written = serviceOf<ProxmoxService>(lab, 'proxmox')
  const service = written === null ? null : withSurvivors(lab, written)
  if (service?.ha === undefined) return null
  const nodes = proxmoxNodes(lab).map(({ name }) => name)
  const started = Object.entries(service.ha.resources).filter(([, { state = 'started' }]) => state === 'started')
  // The manager goes through them by their ids.
  const inTurn = started.map(([name]) => name).toSorted((a, b) => (resourceId(lab, a) < resourceId(lab, b) ? -1 : 1))
  const made = new Map(madeGuests(lab).map((guest) => [guest.name, shapeOf(lab, guest).storage]))
  const living = new Map(survivors(lab).map((survivor) => [survivor.host.name, survivor]))
  return {
    guests: inTurn.map((guest) => {
      const usual = refugee(lab, guest, nodes, service, made.get(guest))
      const survivor = living.get(guest)
      return survivor === undefined ? usual : livingOn(usual, survivor)
    }),
    needs: Object.fromEntries(nodes.map((name) => [name, clusterFilesId(name)])),
    ownMemoryMiB,
  }
}

function refugee(
  lab: Lab,
  guest: string,
  nodes: readonly string[],
  { ha, storage = {} }: Pick<ProxmoxService, 'ha' | 'storage'>,
  own: string | undefined,
): Refugee {
  const at = servicePlace('proxmox', 'ha', 'resources', guest)
  const id = ha?.resources[guest]?.storage ?? own
  const held = id === undefined ? undefined : storage[id]
  const home = lab.hosts[guest]?.guest?.node ?? ''
  return {
    guest,
    ranks: ranksOf(guest, nodes, ha?.placement),
    disks: held === undefined ? null : isSharedStorage(held) ? (held.nodes ?? nodes) : [home],
    at,
    disksAt: { ...at, path: [...at.path, 'storage'] },
  }
}

/** Its file asks for it, and its disks are copied. */
function livingOn(usual: Refugee, survivor: Survivor): Refugee {
  const at = hostPlace(survivor.host, 'survives')
  if (copiesOf(survivor) === null) return { ...usual, at }
  return { ...usual, disks: survivor.nodes, lossMinutes: survivor.lossMinutes, at, disksAt: at }
}

/** Nodes that are not named come last, or not at all where only those named will do. */
function ranksOf(guest: string, nodes: readonly string[], placement: Ha['placement'] = {}): Refugee['ranks'] {
  const place = Object.values(placement).find(({ guests }) => guests.includes(guest))
  if (place === undefined) return [nodes]
  const priorities = [...new Set(Object.values(place.nodes))].toSorted((a, b) => b - a)
  const named = priorities.map((priority) => Object.keys(place.nodes).filter((name) => place.nodes[name] === priority))
  const others = nodes.filter((name) => !Object.hasOwn(place.nodes, name))
  return place.only === true || others.length === 0 ? named : [...named, others]
}
