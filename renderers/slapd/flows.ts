import { allNetworkSources, serviceDefinition, type Flow, type Lab } from '../renderer.ts'
import { slapdServerHosts } from './settings.ts'
import type { SlapdService } from './schema.ts'

/** slapd is reachable over TLS only. */
export const ldapsPort = 636

/** The whole network may connect, because queries require a password. */
export function slapdNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<SlapdService>(lab, 'slapd')
  if (service === null) return []
  const { network } = service
  const to = slapdServerHosts(lab, service).map(({ name }) => name)
  return [
    {
      title: 'slapd',
      from: allNetworkSources(lab, network),
      network,
      to,
      traffic: [{ protocol: 'tcp', ports: [ldapsPort] }],
    },
  ]
}
