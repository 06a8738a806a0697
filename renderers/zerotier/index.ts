/** ZeroTier: people from outside reach some services of the lab. Its program is not Debian's: a person installs it. */
import { leftAsItIs } from '../shared/left-as-it-is.ts'
import {
  netId,
  type Activation,
  type Group,
  type PerHost,
  type Renderer,
  type Rollback,
  type Transition,
} from '../renderer.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import { flows } from './flows.ts'
import { isMember, memberId, membershipOf, partOf, restarted, unit } from './part.ts'
import { problems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { settings, type ZerotierSettings } from './settings.ts'

export const zerotier: Renderer<ZerotierSettings> = {
  service: 'zerotier',
  version: 1,
  schema,
  problems,
  flows,
  settings,
  parts: (host, mine) => [partOf(host, mine)],
  groups,
  transition,
  rollback,
  reader: leftAsItIs('/var/lib/zerotier-one/local.conf'),
}

/** The daemon stays in every network whose membership file exists, also without the table that filters its visitors. */
function rollback({ after }: Activation<ZerotierSettings>): Rollback {
  return { state: ['nftables'], created: after === null ? [] : [{ path: membershipOf(after.id), unit }] }
}

/** One of them is enough for visitors. */
function groups(all: PerHost<ZerotierSettings>): readonly Group[] {
  const hosts = Object.entries(all)
  if (hosts.length === 0) return []
  const members = hosts.map(([host, { id, over }]) => ({
    id: memberId(host),
    host,
    votes: 1,
    needs: over.length > 0 ? [over.map((network) => netId(network, host))] : [],
    provides: [],
    up: [unitActive(unit, 30), isMember(id)],
  }))
  return [{ id: 'zerotier', kind: 'pool', minimum: Math.min(1, hosts.length - 1), soakSeconds: 5, members, agree: [] }]
}

/** A daemon goes on in every network that it has joined once, so it leaves the one that is no more the lab's. */
function transition(before: PerHost<ZerotierSettings>, after: PerHost<ZerotierSettings>): Transition {
  const effects = Object.entries(after).flatMap(([host, { id }]) => {
    const old = before[host]?.id ?? id
    if (old === id) return []
    return [[host, { zerotier: restarted(host, [{ run: ['rm', '-f', membershipOf(old)] }]) }] as const]
  })
  return effects.length === 0 ? { kind: 'rolling' } : { kind: 'rolling', effects: Object.fromEntries(effects) }
}
