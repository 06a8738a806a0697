/** slapd: a directory of people, whom other services ask who there is. The servers are the lab's, the people are not. */
import { leftAsItIs } from '../shared/left-as-it-is.ts'
import { filesAndUnits, netId, type Group, type PerHost, type Renderer } from '../renderer.ts'
import { flows, port } from './flows.ts'
import { knowsPeople, memberId, partOf, serves } from './part.ts'
import { problems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { settings, type SlapdSettings } from './settings.ts'
import { transition } from './transition.ts'

export const slapd: Renderer<SlapdSettings> = {
  service: 'slapd',
  version: 2,
  schema,
  problems,
  flows,
  settings,
  parts: (host, mine) => [partOf(host, mine)],
  groups,
  transition,
  rollback: filesAndUnits,
  reader: leftAsItIs('/etc/ldap/slapd.conf'),
}

/**
 * Whoever asks has another server to ask. The one where people are looked after comes last: where it was another one before, that one has become a
 * copy by then, and nobody is added to a server that is about to forget it.
 */
function groups(all: PerHost<SlapdSettings>): readonly Group[] {
  const servers = Object.entries(all).toSorted(([a, { main }], [b]) => Number(a === main) - Number(b === main))
  if (servers.length === 0) return []
  return [
    {
      id: 'slapd',
      kind: 'pool',
      minimum: Math.min(1, servers.length - 1),
      soakSeconds: 0,
      members: servers.map(([host, mine]) => ({
        id: memberId(host),
        host,
        votes: 1,
        needs: [[netId(mine.network, host)]],
        provides: [],
        // Whether it serves can be told of each by itself, whatever becomes of the others.
        up: [serves(mine), knowsPeople(host, mine)],
      })),
      agree: [],
      offers: servers.flatMap(([, { network, addresses }]) =>
        addresses.map((address) => ({
          kind: 'port' as const,
          title: `the directory at ${address}`,
          network,
          address,
          port,
        })),
      ),
    },
  ]
}
