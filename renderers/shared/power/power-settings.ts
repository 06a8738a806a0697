/** What the program in program/ and the commands need to know of services/power.yaml and services/ups.yaml. */
import { isHostSelected, listNodes, runsProxmox, serviceDefinition, type Lab, type PerHost } from '../model/lab.ts'
import { estimateShutdownSeconds, findGuestTier } from './shutdown-time.ts'

/** The folder on each node with the program that shuts the lab down and starts it. */
export const powerFolder = '/etc/quorate/power'

/** The program reads these settings from settings.json. */
export type PowerSettings = {
  readonly node: string
  readonly nodes: PerHost<{ readonly address: string; readonly runsProxmox: boolean }>
  /**
   * Only those that do not simply follow Proxmox VE's order. `needs` is their "after", and `serves` has storage IDs. The
   * program reads from the guests' configurations which of them use those storages.
   */
  readonly guests: readonly {
    readonly vmid: number
    readonly tier: number
    readonly needs: readonly number[]
    readonly serves?: readonly string[]
  }[]
  /** How long a startup waits for missing nodes. */
  readonly waitSeconds: number
  /** The time limit of quorate-startup.service. */
  readonly startupSeconds: number
  /** Whether a startup arms HA although a node is missing. */
  readonly rearmHa: boolean
  /** `host` is the node that cuts the power, and null for an external NUT server. */
  readonly ups: {
    readonly feeds: readonly string[]
    readonly host: string | null
    readonly shutdownSeconds: number
  } | null
}

type PowerDefinition = { readonly waitForNodes?: string; readonly rearmHa?: boolean }
type UpsDefinition = { readonly feeds?: readonly string[]; readonly host?: string }

/** Needs `lab.guestOrder`. */
export function powerSettingsByHost(lab: Lab): PerHost<PowerSettings> {
  const { waitForNodes = '10m', rearmHa = true } = serviceDefinition<PowerDefinition>(lab, 'power') ?? {}
  const waitSeconds = Number.parseInt(waitForNodes) * (waitForNodes.endsWith('h') ? 3600 : 60)
  const nodes = listNodes(lab).map((node) => {
    const [address] = (node.addresses[lab.management.network] ?? Object.values(node.addresses)[0])?.addresses ?? []
    return [node.name, { address: address?.ip ?? node.name, runsProxmox: runsProxmox(node) }] as const
  })
  const shared = {
    nodes: Object.fromEntries(nodes),
    guests: listOrderedGuests(lab),
    waitSeconds,
    // The nodes and Ceph may each take that long.
    startupSeconds: 2 * waitSeconds + 3600,
    rearmHa,
    ups: describeUps(lab),
  }
  return Object.fromEntries(nodes.map(([node]) => [node, { node, ...shared }]))
}

/** Leaves the other guests out, so that adding one changes no file on the nodes. */
function listOrderedGuests({ guestOrder = [], hosts }: Lab): PowerSettings['guests'] {
  const vmids = new Map(guestOrder.map(({ name, vmid }) => [name, vmid]))
  return guestOrder.flatMap((guest) => {
    const { name, vmid, role, serves } = guest
    const needs = (hosts[name]?.guest?.after ?? []).flatMap((other) => vmids.get(other) ?? [])
    if ((role ?? serves ?? needs[0]) === undefined) return []
    return [{ vmid, tier: findGuestTier(guest), needs, ...(serves !== undefined && { serves }) }]
  })
}

function describeUps(lab: Lab): PowerSettings['ups'] {
  const ups = serviceDefinition<UpsDefinition>(lab, 'ups')
  if (ups === null) return null
  const feeds = listNodes(lab).flatMap((node) => (isHostSelected(node, ups.feeds ?? ['nodes']) ? [node.name] : []))
  return { feeds, host: ups.host ?? null, shutdownSeconds: estimateShutdownSeconds(lab, feeds) }
}

/** Returns the other nodes that learn of a power failure only from this one. */
export function listUpsDependants(lab: Lab, node: string): readonly string[] {
  const ups = serviceDefinition<{ readonly host?: string; readonly feeds: readonly string[] }>(lab, 'ups')
  if (ups?.host !== node) return []
  return listNodes(lab).flatMap((each) => (each.name !== node && isHostSelected(each, ups.feeds) ? [each.name] : []))
}

/** Returns how the node is switched on from outside. Its own entry precedes those of its tags, and those the rest. */
export function findSwitchOnText(lab: Lab, node: string): string | undefined {
  const host = lab.hosts[node]
  const texts = serviceDefinition<{ readonly switchOn: Readonly<Record<string, string>> }>(lab, 'power')?.switchOn ?? {}
  if (host === undefined) return undefined
  const key = [node, ...host.tags, 'nodes', 'all'].find((each) => Object.hasOwn(texts, each))
  return key === undefined ? undefined : texts[key]
}
