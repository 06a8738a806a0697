import { isDeepStrictEqual } from 'node:util'
import type { Effect, Id, Move, PerHost, Transition } from '../renderer.ts'
import { away, meet, reload } from './effects.ts'
import { highestId, type Vpn, type WireguardSettings } from './settings.ts'

interface Changed {
  /** Undefined where the host comes. */
  readonly old: Vpn | undefined
  readonly now: Vpn
}

/** One host after the other; but a host's key and addresses stand in its peers' files, so these change with it in one step, and keep their other sessions. */
export function transition(
  before: PerHost<WireguardSettings>,
  after: PerHost<WireguardSettings>,
  secrets: ReadonlySet<Id> = new Set(),
): Transition {
  const all = Object.entries(after).flatMap(([host, { vpns }]) =>
    Object.values(vpns).map((now): Changed => ({ old: before[host]?.vpns[now.network], now })),
  )
  const refused = all.map(refusal).find((each) => each !== null)
  if (refused !== undefined) return refused
  const networks = [...new Set(all.map(({ now }) => now.network))]
  const moves = networks.flatMap((network) =>
    moveOf(
      all.filter(({ now }) => now.network === network),
      secrets,
    ),
  )
  if (moves.length > 0) return { kind: 'lockstep', moves }
  const effects: Record<string, Record<string, Effect>> = {}
  for (const change of all) {
    const { old, now } = change
    if (old !== undefined && !isDeepStrictEqual(old, now))
      (effects[now.self.host] ??= {})[`wireguard.${now.network}`] = effectOf(change)
  }
  return { kind: 'rolling', effects }
}

function effectOf({ old, now }: Changed): Effect {
  const effect = isDeepStrictEqual({ ...old, peers: [] }, { ...now, peers: [] }) ? meet(now) : reload(now)
  // Whoever is no peer any more is cut off by it.
  const cut = (old?.peers ?? []).filter(({ host }) => !now.peers.some((peer) => peer.host === host))
  return { ...effect, interrupts: [...effect.interrupts, ...cut.flatMap(({ host }) => away(now, host))] }
}

function moveOf(hosts: readonly Changed[], secrets: ReadonlySet<Id>): readonly Move[] {
  const knownBy = ({ self, detours }: Vpn) => [self.addresses.map(({ ip }) => ip).toSorted(), detours ? self.id : null]
  const moving = hosts.filter(
    ({ old, now }) =>
      secrets.has(`wireguard.${now.network}.${now.self.host}`) ||
      (old !== undefined && !isDeepStrictEqual(knownBy({ ...old, detours: now.detours }), knownBy(now))),
  )
  const first = moving[0]?.now
  if (first === undefined || hosts.length === 1) return []
  return [
    {
      part: `wireguard.${first.network}`,
      why: `the key or address of ${moving.map(({ now }) => now.self.host).join(', ')} in the VPN "${first.network}" changes`,
      inCharge: first.self.host,
      isLast: true,
      stop: {},
      effects: Object.fromEntries(
        hosts.map((each) => [each.now.self.host, moving.includes(each) ? reload(each.now) : effectOf(each)]),
      ),
      apartSeconds: 10,
    },
  ]
}

function refusal({ old, now }: Changed): Transition | null {
  if (old === undefined) return null
  if (old.interface !== now.interface) {
    const manual =
      'Leave the name as it was; or add a second network, run quorate deploy, and take the first one out afterwards.'
    return {
      kind: 'refuse',
      why: `the interface of the VPN "${now.network}" gets another name, and the old one would keep its port`,
      manual,
    }
  }
  if (!old.detours || old.port === now.port || Math.abs(old.port - now.port) > highestId) return null
  const manual = `Take a port that is more than ${highestId} away from ${old.port}, and run quorate deploy.`
  return { kind: 'refuse', why: `the new ports of the VPN "${now.network}" overlap those that it has`, manual }
}
