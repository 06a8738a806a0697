/**
 * Renderer for ZeroTier, which gives external users access to selected services in the lab. Debian does not package
 * ZeroTier, so an administrator installs it.
 */
import { createReportOnlyImportReader } from '../shared/report-only-reader.ts'
import {
  networkAttachmentId,
  setDifference,
  type PartActivation,
  type Group,
  type PerHost,
  type Renderer,
  type RollbackScope,
  type RolloutTransition,
} from '../renderer.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { zerotierNetworkFlows } from './flows.ts'
import {
  zerotierJoinedProbe,
  zerotierGatewayPoolMemberId,
  zerotierNetworkStateFilePath,
  renderZerotierServicePart,
  zerotierRestartActions,
  zerotierSystemdUnitName,
} from './part.ts'
import { validateZerotierService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { zerotierSettingsByHost, type ZerotierSettings } from './settings.ts'

export const zerotier: Renderer<ZerotierSettings> = {
  service: 'zerotier',
  version: 1,
  schema,
  problems: validateZerotierService,
  flows: zerotierNetworkFlows,
  settings: zerotierSettingsByHost,
  parts: (host, settings) => [renderZerotierServicePart(host, settings)],
  groups,
  transition,
  rollback,
  revokedAccess: (before, after) =>
    setDifference(before?.accepts ?? [], after?.accepts ?? []).map((rule) => `visitors still have the rule: ${rule}`),
  reader: createReportOnlyImportReader('/var/lib/zerotier-one/local.conf'),
}

/**
 * A rollback must also remove a newly created membership file. Otherwise the daemon would stay in that network, without
 * the nftables table that filters its users.
 */
function rollback({ after }: PartActivation<ZerotierSettings>): RollbackScope {
  return {
    state: ['nftables'],
    created: after === null ? [] : [{ path: zerotierNetworkStateFilePath(after.id), unit: zerotierSystemdUnitName }],
  }
}

/** External users need only one ZeroTier gateway to be up. */
function groups(byHost: PerHost<ZerotierSettings>): readonly Group[] {
  const hosts = Object.entries(byHost)
  if (hosts.length === 0) return []
  const members = hosts.map(([host, { id, over }]) => ({
    id: zerotierGatewayPoolMemberId(host),
    host,
    votes: 1,
    needs: over.length > 0 ? [over.map((network) => networkAttachmentId(network, host))] : [],
    provides: [],
    up: [systemdUnitActiveProbe(zerotierSystemdUnitName, 30), zerotierJoinedProbe(id)],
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
        { zerotier: zerotierRestartActions(host, [{ run: ['rm', '-f', zerotierNetworkStateFilePath(previousId)] }]) },
      ] as const,
    ]
  })
  return effects.length === 0 ? { kind: 'rolling' } : { kind: 'rolling', effects: Object.fromEntries(effects) }
}
