/**
 * Renderer for slapd, an LDAP directory in which other services look up users. The lab manages the servers but not the
 * user entries.
 */
import { reportOnlyReader } from '../shared/report-only-reader.ts'
import { filesAndUnitsRollback, networkAttachmentId, type Group, type PerHost, type Renderer } from '../renderer.ts'
import { slapdFlows, ldapsPort } from './flows.ts'
import { slapdBaseEntryProbe, slapdMemberId, slapdPart, slapdNamingContextProbe } from './part.ts'
import { slapdProblems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { slapdSettings, type SlapdSettings } from './settings.ts'
import { slapdTransition } from './transition.ts'

export const slapd: Renderer<SlapdSettings> = {
  service: 'slapd',
  version: 2,
  schema,
  problems: slapdProblems,
  flows: slapdFlows,
  settings: slapdSettings,
  parts: (host, settings) => [slapdPart(host, settings)],
  groups,
  transition: slapdTransition,
  rollback: filesAndUnitsRollback,
  reader: reportOnlyReader('/etc/ldap/slapd.conf'),
}

/**
 * The servers form a pool, because clients can fall back to another server. The primary is changed last. If the primary
 * role moves, the old primary is a replica by then, so no user is added to a server that is about to lose the entry.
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
        id: slapdMemberId(host),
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
