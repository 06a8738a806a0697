/**
 * Renderer for ZeroTier, which gives external users access to selected services in the lab. Debian does not package
 * ZeroTier, so an administrator installs it.
 */
import { reportOnlyReader } from '../shared/report-only-reader.ts'
import {
  networkAttachmentId,
  type PartActivation,
  type Group,
  type PerHost,
  type Renderer,
  type RollbackScope,
  type RolloutTransition,
} from '../renderer.ts'
import { unitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { zerotierFlows } from './flows.ts'
import {
  zerotierJoinedProbe,
  zerotierMemberId,
  zerotierMembershipPath,
  zerotierPart,
  zerotierRestartEffect,
  zerotierUnit,
} from './part.ts'
import { zerotierProblems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { zerotierSettings, type ZerotierSettings } from './settings.ts'

export const zerotier: Renderer<ZerotierSettings> = {
  service: 'zerotier',
  version: 1,
  schema,
  problems: zerotierProblems,
  flows: zerotierFlows,
  settings: zerotierSettings,
  parts: (host, settings) => [zerotierPart(host, settings)],
  groups,
  transition,
  rollback,
  reader: reportOnlyReader('/var/lib/zerotier-one/local.conf'),
}

/** The daemon stays in every network whose membership file exists, also without the table that filters its visitors. */
function rollback({ after }: PartActivation<ZerotierSettings>): RollbackScope {
  return {
    state: ['nftables'],
    created: after === null ? [] : [{ path: zerotierMembershipPath(after.id), unit: zerotierUnit }],
  }
}

/** Visitors need only one gateway to be up. */
function groups(byHost: PerHost<ZerotierSettings>): readonly Group[] {
  const hosts = Object.entries(byHost)
  if (hosts.length === 0) return []
  const members = hosts.map(([host, { id, over }]) => ({
    id: zerotierMemberId(host),
    host,
    votes: 1,
    needs: over.length > 0 ? [over.map((network) => networkAttachmentId(network, host))] : [],
    provides: [],
    up: [unitActiveProbe(zerotierUnit, 30), zerotierJoinedProbe(id)],
  }))
  return [{ id: 'zerotier', kind: 'pool', minimum: Math.min(1, hosts.length - 1), soakSeconds: 5, members, agree: [] }]
}

/**
 * The daemon stays in every network that it has ever joined, so it must explicitly leave the old one when the network
 * ID changes.
 */
function transition(before: PerHost<ZerotierSettings>, after: PerHost<ZerotierSettings>): RolloutTransition {
  const effects = Object.entries(after).flatMap(([host, { id }]) => {
    const previousId = before[host]?.id ?? id
    if (previousId === id) return []
    return [
      [
        host,
        { zerotier: zerotierRestartEffect(host, [{ run: ['rm', '-f', zerotierMembershipPath(previousId)] }]) },
      ] as const,
    ]
  })
  return effects.length === 0 ? { kind: 'rolling' } : { kind: 'rolling', effects: Object.fromEntries(effects) }
}
