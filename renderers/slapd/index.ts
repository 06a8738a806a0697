/**
 * Renderer for slapd, an LDAP directory in which other services look up users. The lab manages the servers but not the
 * user entries.
 */
import { createReportOnlyImportReader } from '../shared/report-only-reader.ts'
import { filesAndUnitsRollback, networkAttachmentId, type Group, type PerHost, type Renderer } from '../renderer.ts'
import { slapdNetworkFlows, ldapsPort } from './flows.ts'
import { slapdBaseEntryProbe, slapdPoolMemberId, renderSlapdServicePart, slapdNamingContextProbe } from './part.ts'
import { validateSlapdService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { slapdSettingsByHost, type SlapdSettings } from './settings.ts'
import { slapdRolloutStrategy } from './transition.ts'

export const slapd: Renderer<SlapdSettings> = {
  service: 'slapd',
  version: 2,
  schema,
  problems: validateSlapdService,
  flows: slapdNetworkFlows,
  settings: slapdSettingsByHost,
  revokedAccess: (before, after) =>
    (before?.readers ?? [])
      .filter(({ name }) => after?.readers.some((reader) => reader.name === name) !== true)
      .map(({ name }) => `${name} can still read the directory`),
  parts: (host, settings) => [renderSlapdServicePart(host, settings)],
  groups,
  transition: slapdRolloutStrategy,
  rollback: filesAndUnitsRollback,
  reader: createReportOnlyImportReader('/etc/ldap/slapd.conf'),
}

/**
 * The servers form a pool, because clients can fall back to another server. The primary server is changed last. If the
 * primary role moves to another server, the old primary therefore becomes a replica first. This prevents a user from
 * being added to the old primary and then lost.
 */
function groups(byHost: PerHost<SlapdSettings>): readonly Group[] {
  const servers = Object.entries(byHost).toSorted(([a, { main }], [b]) => Number(a === main) - Number(b === main))
  if (servers.length === 0) return []
  return [
    {
      id: 'slapd',
      kind: 'pool',
      minimum: Math.min(1, servers.length - 1),
      soakSeconds: 0,
      members: servers.map(([host, settings]) => ({
        id: slapdPoolMemberId(host),
        host,
        votes: 1,
        needs: [[networkAttachmentId(settings.network, host)]],
        provides: [],
        // Each server's health can be checked independently of the others.
        up: [slapdNamingContextProbe(settings), slapdBaseEntryProbe(host, settings)],
      })),
      agree: [],
      offers: servers.flatMap(([, { network, addresses }]) =>
        addresses.map((address) => ({
          kind: 'port' as const,
          title: `the directory at ${address}`,
          network,
          address,
          port: ldapsPort,
        })),
      ),
    },
  ]
}
