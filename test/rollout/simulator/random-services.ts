/** Generates random services for one cell, and what happens to each service on each host. */
import type { RolloutLayer } from '../../../renderers/renderer.ts'
import type { Dice } from './dice.ts'

/** "unfinished" means that the group already lists the member, but an earlier rollout did not reach it. */
export type PartFate = 'never' | 'same' | 'changed' | 'new' | 'gone' | 'unfinished'

export interface ServicePlacement {
  readonly host: string
  readonly fate: PartFate
  /** The fate of the service's second part, if it has one. */
  readonly extra: PartFate
}

export interface RandomService {
  readonly part: string
  /** Whether a second part, such as "vote.unit", creates the same member. */
  readonly hasUnit: boolean
  /** The part of its members' ids before "@". */
  readonly member: string
  readonly group: string
  /** Null if the service has no group. */
  readonly kind: 'quorum' | 'pool' | null
  readonly layer: RolloutLayer
  readonly reach: 'host' | 'cluster'
  /** Whether its members are down while its files change. */
  readonly disturbs: boolean
  /** Each inner list has the alternatives for one dependency. "x+1" is the network x of the next node. */
  readonly needs: BeforeAndAfter<readonly (readonly string[])[]>
  readonly provides: string | null
  readonly votes: BeforeAndAfter<readonly number[]>
  /** The number of pool members that may be down. */
  readonly slack: BeforeAndAfter<number | 'all' | 'all but one'>
  readonly spots: readonly ServicePlacement[]
  readonly reversed: boolean
}

interface BeforeAndAfter<T> {
  readonly before: T
  readonly after: T
}

export function randomServices(
  dice: Dice,
  prefix: string,
  nodes: readonly string[],
  guest: string | null,
): readonly RandomService[] {
  const everywhere = guest === null ? nodes : [...nodes, guest]
  const over = [[['x']], [['x', 'y']], [['x', 'y']], [['lan']], [['x'], ['y']], [['x', 'lan']]]
  const ends = [[['x']], [['x', 'x+1']], [['lan', 'lan+1']], [['y']], []]
  const quorum = {
    ...baseService(dice, prefix, 'vote', 8),
    kind: 'quorum' as const,
    reach: dice.pick(['cluster', 'host'] as const),
  }
  const candidates = [
    { ...baseService(dice, prefix, 'net', 7), provides: 'lan' },
    { ...baseService(dice, prefix, 'vpnx', 4), provides: 'x', needs: unchanged([['lan']]) },
    { ...baseService(dice, prefix, 'vpny', 4), provides: 'y', needs: unchanged([['lan']]) },
    {
      ...quorum,
      needs: maybeChanged(dice, () => dice.pick(over)),
      disturbs: quorum.reach === 'host' && dice.chance(1, 2),
    },
    {
      ...baseService(dice, prefix, 'serve', dice.pick([1, 2, 3, 5])),
      member: `serve${prefix}.main`,
      needs: maybeChanged(dice, () => dice.pick(ends)),
    },
    { ...baseService(dice, prefix, 'note', dice.pick([1, 2, 3, 5])), kind: null },
  ]
  const [busy, outOf] = dice.chance(1, 12) ? [1, 2] : [1, 4]
  // A network that no service of the lab provides is always available.
  const used = candidates.filter(({ part }) => !/^(vpny|note|serve)/.test(part) || dice.chance(3, 5))
  return used.map((service): RandomService => {
    const hosts = service.part.startsWith('serve') ? everywhere : nodes
    const isCalm = !dice.chance(busy, outOf)
    const pair = () => hosts.map(() => dice.pick([1, 1, 1, 2, 3]))
    return {
      ...service,
      votes: maybeChanged(dice, pair),
      slack: maybeChanged(dice, () => dice.pick([0, 1, 1, 1, 2, 'all but one', 'all but one', 'all'] as const)),
      spots: hosts.map((host) => randomPlacement(dice, host, isCalm)),
    }
  })
}

function baseService(dice: Dice, prefix: string, name: string, layer: RolloutLayer) {
  const part = `${name}${prefix}`
  return {
    part,
    hasUnit: dice.chance(1, 4),
    member: part,
    group: part,
    kind: 'pool' as 'pool' | 'quorum' | null,
    layer,
    reach: 'host' as 'host' | 'cluster',
    disturbs: dice.chance(2, 3),
    needs: unchanged<readonly (readonly string[])[]>([]),
    provides: null as string | null,
    reversed: dice.chance(1, 2),
  }
}

function unchanged<T>(value: T): BeforeAndAfter<T> {
  return { before: value, after: value }
}

/** Usually returns the same value for before and after. */
function maybeChanged<T>(dice: Dice, draw: () => T): BeforeAndAfter<T> {
  const before = draw()
  return { before, after: dice.chance(1, 4) ? draw() : before }
}

function randomPlacement(dice: Dice, host: string, isCalm: boolean): ServicePlacement {
  const calm = dice.chance(1, 12) ? dice.pick(['changed', 'never'] as const) : 'same'
  const busy: readonly PartFate[] = [
    'same',
    'same',
    'changed',
    'changed',
    'changed',
    'new',
    'gone',
    'unfinished',
    'never',
  ]
  const fate = isCalm ? calm : dice.pick(busy)
  const extras: readonly PartFate[] =
    fate === 'same' || fate === 'changed' ? ['same', 'changed', 'new', 'gone'] : ['same']
  return { host, fate, extra: isCalm ? 'same' : dice.pick(extras) }
}
