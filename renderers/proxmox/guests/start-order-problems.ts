/**
 * Compares Proxmox VE's start order with the guests' dependencies. A node starts its guests by rising "order", and stops
 * them by falling "order". Guests with the same number, or with none, do not wait for each other, and HA's guests are
 * left out (pve-manager 9.2.11, API2/Nodes.pm).
 */
import { hostLabPath, serviceDefinition, warningFinding, type Finding, type Lab } from '../../renderer.ts'
import type { OrderedGuest } from '../../shared/model/ordered-guest.ts'
import type { ProxmoxService } from '../schema.ts'
import { orderGuests } from './guest-order.ts'

interface StartingGuest extends OrderedGuest {
  /** Infinity if it has none. */
  readonly order: number
  /** Both only on its own node. */
  readonly needs: StartingGuest[]
  readonly dependants: StartingGuest[]
}

/** Proxmox VE continues as soon as a guest is on, which is long before its shares are. */
const serverStartSeconds = { qm: 60, pct: 20 }

export function findStartOrderProblems(lab: Lab): readonly Finding[] {
  const guests = listStartingGuests(lab)
  const orders = chooseOrders(guests)
  const getOptions = ({ name }: OrderedGuest) => lab.hosts[name]!.guest!.create
  return guests.flatMap((guest) => {
    const { name, node, tool, serves, needs, dependants } = guest
    const [create, order] = [getOptions(guest), orders.get(guest)!]
    const staysOff = create?.boot === false && dependants.some((each) => getOptions(each)?.boot !== false)
    if (order === guest.order && !staysOff) return []
    const needsDelay = serves !== undefined && dependants.length > 0 && create?.startDelay === undefined
    const lines = [
      ...(staysOff ? ['boot: true'] : []),
      ...(order === guest.order ? [] : [`order: ${order}`]),
      ...(needsDelay ? [`startDelay: ${serverStartSeconds[tool]}`] : []),
    ]
    const names = (others: readonly OrderedGuest[]) => others.map((each) => each.name).join(', ')
    const [side, others, relation] =
      order < guest.order
        ? ['before', dependants, 'the guests that need it']
        : ['after', needs, 'the guests that it needs']
    const misplaced = others.filter((each) =>
      side === 'before' ? each.order <= guest.order : each.order >= guest.order,
    )
    const problem = staysOff
      ? `Proxmox VE does not start ${name}, which is needed by ${names(dependants)}`
      : misplaced.length === 0
        ? `${name} must still start ${side} ${names(others)} once the other guests are in order`
        : `Proxmox VE's start order does not put ${name} ${side} ${relation}: ${names(misplaced)}`
    const help =
      create === undefined
        ? `add  create: { existing: true, ${lines.join(', ')} }  to guests/${name}.yaml. quorate then manages its hardware too, including any defaults from guest-defaults.yaml, so set those to null in guests/${name}.yaml, and review "quorate plan"`
        : `write  ${lines.join('  and  ')}  under "create" in guests/${name}.yaml`
    const at = hostLabPath(lab.hosts[name]!, create === undefined ? 'vmid' : 'create')
    return [warningFinding('start-order', at, `when ${node} reboots, ${problem}`, help)]
  })
}

/** Each follows the guests that it needs. */
function listStartingGuests(lab: Lab): readonly StartingGuest[] {
  const resources = serviceDefinition<ProxmoxService>(lab, 'proxmox')?.ha?.resources ?? {}
  const guests = new Map<string, StartingGuest>()
  for (const guest of orderGuests(lab)) {
    const { name, node, after = [] } = guest
    const { create, lossMinutes } = lab.hosts[name]!.guest!
    if (lossMinutes !== undefined || (Object.hasOwn(resources, name) && resources[name]?.state !== 'ignored')) continue
    const needs = after.flatMap((each) => guests.get(each) ?? []).filter((each) => each.node === node)
    const starting = { ...guest, order: create?.order ?? Infinity, needs, dependants: [] }
    for (const needed of needs) needed.dependants.push(starting)
    guests.set(name, starting)
  }
  return [...guests.values()]
}

/** Moves the needed guests forward. A dependant gets a new number only if there is no room below its own. */
function chooseOrders(guests: readonly StartingGuest[]): ReadonlyMap<StartingGuest, number> {
  const orders = new Map<StartingGuest, number>()
  const earliest = ({ needs }: StartingGuest) => Math.max(0, ...needs.map((each) => orders.get(each)! + 1))
  for (const guest of guests) {
    const needsNumber = guest.order === Infinity && guest.dependants.length > 0
    orders.set(guest, needsNumber ? Math.max(1, earliest(guest)) : guest.order)
  }
  for (const guest of guests.toReversed()) {
    const latest = Math.min(...guest.dependants.map((each) => orders.get(each)! - 1))
    orders.set(guest, Math.min(orders.get(guest)!, latest))
  }
  for (const guest of guests) orders.set(guest, Math.max(orders.get(guest)!, earliest(guest)))
  return orders
}
